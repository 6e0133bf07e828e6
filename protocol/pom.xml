<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.pbft</groupId>
    <artifactId>pbft-parent</artifactId>
    <version>${revision}</version>
  </parent>
  <artifactId>pbft-protocol</artifactId>
  <name>pbft-protocol</name>
  <description>Messages, their canonical codec and their verification</description>

  <properties>
    <module.name>io.pbft.protocol</module.name>
    <forkCount>2</forkCount>
  </properties>

  <dependencies>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-crypto</artifactId></dependency>
    <dependency><groupId>com.fasterxml.jackson.core</groupId><artifactId>jackson-databind</artifactId></dependency>
    <dependency><groupId>com.code-intelligence</groupId><artifactId>jazzer-junit</artifactId><scope>test</scope></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-javadoc-plugin</artifactId>
        <!-- The sealed message types span several packages, which only a named module allows. -->
        <configuration><legacyMode>false</legacyMode></configuration>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
        <configuration>
          <environmentVariables>
            <!-- Replaying seed inputs needs no instrumentation, which would take most of Jazzer's time. -->
            <JAZZER_HOOKS>false</JAZZER_HOOKS>
          </environmentVariables>
        </configuration>
        <executions>
          <execution>
            <!-- The slow tier fuzzes all targets for a few seconds each. Otherwise they run only on their seed inputs. -->
            <id>fuzz</id>
            <phase>${fuzz.phase}</phase>
            <goals><goal>test</goal></goals>
            <configuration>
              <includes><include>**/*FuzzTest.java</include></includes>
              <!-- Jazzer fuzzes one target per JVM and writes its findings to the working directory. -->
              <reuseForks>false</reuseForks>
              <!-- Surefire fails if two forks try to create the working directory at the same time. -->
              <forkCount>1</forkCount>
              <argLine>${test.jvm.flags} -Xmx512m</argLine>
              <workingDirectory>${project.build.directory}/fuzz</workingDirectory>
              <environmentVariables>
                <JAZZER_FUZZ>1</JAZZER_FUZZ>
                <JAZZER_HOOKS>true</JAZZER_HOOKS>
              </environmentVariables>
              <redirectTestOutputToFile>true</redirectTestOutputToFile>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
