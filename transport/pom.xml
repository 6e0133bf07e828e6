<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.pbft</groupId>
    <artifactId>pbft-parent</artifactId>
    <version>${revision}</version>
  </parent>
  <artifactId>pbft-transport</artifactId>
  <name>pbft-transport</name>
  <description>Authenticated connections between replicas and clients</description>

  <properties>
    <module.name>io.pbft.transport</module.name>
    <!-- The futures of Netty's writes and closes can be ignored: a failed write closes the channel, which is handled. -->
    <errorprone.module.checks>-Xep:FutureReturnValueIgnored:OFF</errorprone.module.checks>
  </properties>

  <dependencies>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-protocol</artifactId></dependency>
    <dependency><groupId>io.netty</groupId><artifactId>netty-handler</artifactId></dependency>
    <!-- Only for HttpDecoderMeter, whose users depend on the codec themselves. -->
    <dependency><groupId>io.netty</groupId><artifactId>netty-codec-http</artifactId><optional>true</optional></dependency>
    <dependency><groupId>io.netty</groupId><artifactId>netty-transport-classes-epoll</artifactId></dependency>
    <dependency><groupId>io.netty</groupId><artifactId>netty-transport-native-epoll</artifactId><classifier>linux-x86_64</classifier><scope>runtime</scope></dependency>
    <dependency><groupId>io.netty</groupId><artifactId>netty-transport-native-epoll</artifactId><classifier>linux-aarch_64</classifier><scope>runtime</scope></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId></dependency>
    <dependency><groupId>ch.qos.logback</groupId><artifactId>logback-classic</artifactId><scope>test</scope></dependency>
    <dependency><groupId>org.conscrypt</groupId><artifactId>conscrypt-openjdk-uber</artifactId><version>2.10.0</version><scope>test</scope></dependency>
  </dependencies>

  <profiles>
    <!-- The optional native provider is tested on platforms that support it. -->
    <profile>
      <id>accelerator</id>
      <activation><os><name>Linux</name><arch>amd64</arch></os></activation>
      <dependencies>
        <dependency>
          <groupId>software.amazon.cryptools</groupId><artifactId>AmazonCorrettoCryptoProvider</artifactId>
          <classifier>linux-x86_64</classifier><scope>test</scope>
        </dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
