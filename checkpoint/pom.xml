<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.pbft</groupId>
    <artifactId>pbft-parent</artifactId>
    <version>${revision}</version>
  </parent>
  <artifactId>pbft-checkpoint</artifactId>
  <name>pbft-checkpoint</name>
  <description>Journal, state, checkpoints and state transfer</description>

  <properties>
    <module.name>io.pbft.checkpoint</module.name>
    <test.jvm.locale>${test.jvm.unusual}</test.jvm.locale>
    <test.jvm.compiler>${test.jvm.optimizing}</test.jvm.compiler>
    <!-- The version that this lmdbjava release was built against. -->
    <lmdb.version>0.9.38-2</lmdb.version>
  </properties>

  <dependencies>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-service</artifactId></dependency>
    <dependency>
      <groupId>org.lmdbjava</groupId><artifactId>lmdbjava</artifactId>
      <!-- The LMDB binaries. "native" is not a valid module name, so they are unpacked into this jar (see below). -->
      <exclusions><exclusion><groupId>org.lmdbjava</groupId><artifactId>native</artifactId></exclusion></exclusions>
    </dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId></dependency>
    <dependency><groupId>ch.qos.logback</groupId><artifactId>logback-classic</artifactId><scope>test</scope></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-dependency-plugin</artifactId>
        <version>3.11.0</version>
        <executions>
          <execution>
            <id>lmdb</id>
            <phase>generate-resources</phase>
            <goals><goal>unpack</goal></goals>
            <configuration>
              <artifactItems>
                <artifactItem>
                  <groupId>org.lmdbjava</groupId><artifactId>native</artifactId><version>${lmdb.version}</version>
                  <includes>org/lmdbjava/native/**</includes>
                  <outputDirectory>${project.build.outputDirectory}</outputDirectory>
                </artifactItem>
              </artifactItems>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <!-- The licence of the LMDB binaries must accompany them. -->
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-resources-plugin</artifactId>
        <executions>
          <execution>
            <id>lmdb-licence</id>
            <phase>process-resources</phase>
            <goals><goal>copy-resources</goal></goals>
            <configuration>
              <outputDirectory>${project.build.outputDirectory}/org/lmdbjava/native</outputDirectory>
              <resources>
                <resource>
                  <directory>${maven.multiModuleProjectDirectory}/dist/src/licences</directory>
                  <includes><include>OpenLDAP-2.8.txt</include></includes>
                </resource>
              </resources>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
