<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.pbft</groupId>
    <artifactId>pbft-parent</artifactId>
    <version>${revision}</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>pbft-spring-boot-starter</artifactId>
  <name>pbft-spring-boot-starter</name>
  <description>Spring Boot auto-configuration for clients and replicas</description>

  <properties>
    <module.name>io.pbft.spring</module.name>
    <!-- Spring binds the properties by the names of a constructor's parameters. -->
    <maven.compiler.parameters>true</maven.compiler.parameters>
    <spring.boot.version>4.2.1</spring.boot.version>
  </properties>

  <dependencies>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-client</artifactId></dependency>
    <!-- Optional. The replica and observability beans exist only if the application has these dependencies. -->
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-replica</artifactId><optional>true</optional></dependency>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-micrometer</artifactId><optional>true</optional></dependency>
    <!-- The application supplies Spring Boot. Gradle selects the highest version, so ours would replace Spring Boot 3. -->
    <dependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-autoconfigure</artifactId><version>${spring.boot.version}</version><optional>true</optional></dependency>
    <!-- The health API of Spring Boot 4 and of Spring Boot 3. The starter uses the one that the application has. -->
    <dependency><groupId>org.springframework.boot</groupId><artifactId>spring-boot-health</artifactId><version>${spring.boot.version}</version><optional>true</optional></dependency>
    <dependency>
      <groupId>org.springframework.boot</groupId><artifactId>spring-boot-actuator</artifactId><version>3.5.16</version><optional>true</optional>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-testing</artifactId><scope>test</scope></dependency>
    <dependency><groupId>ch.qos.logback</groupId><artifactId>logback-classic</artifactId><scope>test</scope></dependency>
  </dependencies>
</project>
