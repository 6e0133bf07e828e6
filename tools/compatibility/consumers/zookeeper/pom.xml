<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.pbft</groupId>
    <artifactId>pbft-consumers</artifactId>
    <version>1</version>
  </parent>
  <artifactId>pbft-consumer-zookeeper</artifactId>
  <description>The pbft client and the client of ZooKeeper 3.9, which brings Netty 4.1</description>

  <dependencies>
    <!-- In this order, Maven selects ZooKeeper's Netty 4.1 but pbft's epoll classes from Netty 4.2. -->
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-client</artifactId><version>${revision}</version></dependency>
    <dependency><groupId>org.apache.zookeeper</groupId><artifactId>zookeeper</artifactId><version>3.9.6</version></dependency>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-testing</artifactId><version>${revision}</version><scope>test</scope></dependency>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-zookeeper</artifactId><version>${revision}</version><scope>test</scope></dependency>
  </dependencies>
</project>
