<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.pbft</groupId>
    <artifactId>pbft-parent</artifactId>
    <version>${revision}</version>
  </parent>
  <artifactId>pbft-replica</artifactId>
  <name>pbft-replica</name>
  <description>The replica's protocol core, driver and server</description>

  <properties>
    <module.name>io.pbft.replica</module.name>
    <test.jvm.locale>${test.jvm.unusual}</test.jvm.locale>
    <forkCount>2</forkCount>
    <fixtures.replica>pbft-replica/src/fixtures/java</fixtures.replica>
    <fixtures.state>pbft-service/src/fixtures/java</fixtures.state>
    <test.jvm.compiler>${test.jvm.optimizing}</test.jvm.compiler>
  </properties>

  <dependencies>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-checkpoint</artifactId></dependency>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-transport</artifactId></dependency>
    <dependency><groupId>io.micrometer</groupId><artifactId>micrometer-registry-prometheus</artifactId></dependency>
    <dependency><groupId>org.ow2.asm</groupId><artifactId>asm</artifactId></dependency>
    <dependency><groupId>org.ow2.asm</groupId><artifactId>asm-tree</artifactId></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId></dependency>
    <dependency><groupId>ch.qos.logback</groupId><artifactId>logback-classic</artifactId><scope>test</scope></dependency>
  </dependencies>
</project>
