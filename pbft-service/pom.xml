<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.pbft</groupId>
    <artifactId>pbft-parent</artifactId>
    <version>${revision}</version>
  </parent>
  <artifactId>pbft-service</artifactId>
  <name>pbft-service</name>
  <description>The API for writing a replicated service</description>

  <properties>
    <module.name>io.pbft.service</module.name>
    <test.jvm.locale>${test.jvm.unusual}</test.jvm.locale>
    <fixtures.state>pbft-service/src/fixtures/java</fixtures.state>
  </properties>

  <dependencies>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-protocol</artifactId></dependency>
  </dependencies>
</project>
