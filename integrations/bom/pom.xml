<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.pbft</groupId>
    <artifactId>pbft-parent</artifactId>
    <version>${revision}</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>pbft-bom</artifactId>
  <packaging>pom</packaging>
  <name>pbft-bom</name>
  <description>Bill of materials for the pbft libraries</description>

  <dependencyManagement>
    <dependencies>
      <dependency><groupId>io.pbft</groupId><artifactId>pbft-crypto</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.pbft</groupId><artifactId>pbft-protocol</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.pbft</groupId><artifactId>pbft-transport</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.pbft</groupId><artifactId>pbft-service</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.pbft</groupId><artifactId>pbft-checkpoint</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.pbft</groupId><artifactId>pbft-replica</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.pbft</groupId><artifactId>pbft-client</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.pbft</groupId><artifactId>pbft-simulator</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.pbft</groupId><artifactId>pbft-testing</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.pbft</groupId><artifactId>pbft-zookeeper</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.pbft</groupId><artifactId>pbft-etcd</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.pbft</groupId><artifactId>pbft-guest</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.pbft</groupId><artifactId>pbft-micrometer</artifactId><version>${project.version}</version></dependency>
      <dependency><groupId>io.pbft</groupId><artifactId>pbft-spring-boot-starter</artifactId><version>${project.version}</version></dependency>
    </dependencies>
  </dependencyManagement>

  <build>
    <plugins>
      <!-- The published BOM has no parent, so importing it manages the versions of these jars and of no other library. -->
      <plugin>
        <groupId>org.codehaus.mojo</groupId>
        <artifactId>flatten-maven-plugin</artifactId>
        <configuration>
          <flattenMode>ossrh</flattenMode>
          <pomElements>
            <dependencyManagement>interpolate</dependencyManagement>
            <dependencies>remove</dependencies>
            <profiles>remove</profiles>
          </pomElements>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
