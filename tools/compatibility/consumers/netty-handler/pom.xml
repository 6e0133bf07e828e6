<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.pbft</groupId>
    <artifactId>pbft-consumers</artifactId>
    <version>1</version>
  </parent>
  <artifactId>pbft-consumer-netty-handler</artifactId>
  <description>Netty 4.1 without its epoll jars, so that Maven combines it with the epoll jars of Netty 4.2</description>

  <dependencies>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-client</artifactId><version>${revision}</version></dependency>
    <dependency><groupId>io.netty</groupId><artifactId>netty-handler</artifactId><version>4.1.142.Final</version></dependency>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-testing</artifactId><version>${revision}</version><scope>test</scope></dependency>
  </dependencies>
</project>
