<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.pbft</groupId>
    <artifactId>pbft-parent</artifactId>
    <version>${revision}</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>pbft-etcd</artifactId>
  <name>pbft-etcd</name>
  <description>etcd's v3 data model and wire protocols on a pbft cluster</description>

  <properties>
    <module.name>io.pbft.etcd</module.name>
    <fixtures.state>pbft-service/src/fixtures/java</fixtures.state>
    <!-- The futures of Netty's writes and closes can be ignored: a failed write closes the channel, which is handled. -->
    <errorprone.module.checks>-Xep:FutureReturnValueIgnored:OFF</errorprone.module.checks>
  </properties>

  <dependencies>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-replica</artifactId></dependency>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-client</artifactId></dependency>
    <dependency><groupId>io.netty</groupId><artifactId>netty-codec-http</artifactId></dependency>
    <dependency><groupId>io.netty</groupId><artifactId>netty-codec-http2</artifactId></dependency>
    <dependency><groupId>com.google.protobuf</groupId><artifactId>protobuf-java</artifactId></dependency>
    <dependency><groupId>com.fasterxml.jackson.core</groupId><artifactId>jackson-databind</artifactId></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId></dependency>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-testing</artifactId><scope>test</scope></dependency>
    <dependency><groupId>ch.qos.logback</groupId><artifactId>logback-classic</artifactId><scope>test</scope></dependency>
  </dependencies>
</project>
