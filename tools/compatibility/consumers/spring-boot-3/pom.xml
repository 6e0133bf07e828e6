<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.pbft</groupId>
    <artifactId>pbft-consumers</artifactId>
    <version>1</version>
  </parent>
  <artifactId>pbft-consumer-spring-boot-3</artifactId>
  <description>The starter on Spring Boot 3, which selects Netty 4.1 and older versions of Jackson and Micrometer</description>

  <properties>
    <spring.boot.version>3.5.16</spring.boot.version>
    <!-- Like a user's test, this one starts a replica with the JVM's default options. -->
    <argLine/>
  </properties>

  <dependencyManagement>
    <dependencies>
      <dependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-dependencies</artifactId><version>${spring.boot.version}</version><type>pom</type><scope>import</scope></dependency>
    </dependencies>
  </dependencyManagement>

  <dependencies>
    <dependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-starter-actuator</artifactId></dependency>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-spring-boot-starter</artifactId><version>${revision}</version></dependency>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-replica</artifactId><version>${revision}</version></dependency>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-micrometer</artifactId><version>${revision}</version></dependency>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-testing</artifactId><version>${revision}</version><scope>test</scope></dependency>
  </dependencies>
</project>
