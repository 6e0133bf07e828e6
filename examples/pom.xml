<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.pbft</groupId>
    <artifactId>pbft-parent</artifactId>
    <version>${revision}</version>
  </parent>
  <artifactId>pbft-examples</artifactId>
  <name>pbft-examples</name>
  <description>An example state machine and its client</description>

  <properties>
    <module.name>io.pbft.examples</module.name>
    <maven.deploy.skip>true</maven.deploy.skip>
  </properties>

  <dependencies>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-replica</artifactId></dependency>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-client</artifactId></dependency>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-testing</artifactId><scope>test</scope></dependency>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-zookeeper</artifactId><scope>test</scope></dependency>
    <dependency><groupId>org.bouncycastle</groupId><artifactId>bcprov-jdk18on</artifactId></dependency>
    <dependency><groupId>ch.qos.logback</groupId><artifactId>logback-classic</artifactId></dependency>
  </dependencies>
</project>
