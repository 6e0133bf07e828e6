<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.pbft</groupId>
    <artifactId>pbft-consumers</artifactId>
    <version>1</version>
  </parent>
  <artifactId>pbft-consumer-fat-jar</artifactId>
  <description>An application that merges the client into its own jar with the manual's recipe</description>

  <dependencies>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-client</artifactId><version>${revision}</version></dependency>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-testing</artifactId><version>${revision}</version><scope>test</scope></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <artifactId>maven-shade-plugin</artifactId>
        <version>3.6.2</version>
        <executions><execution><goals><goal>shade</goal></goals></execution></executions>
        <configuration>
          <outputFile>${project.build.directory}/application.jar</outputFile>
          <createDependencyReducedPom>false</createDependencyReducedPom>
          <filters><filter>
            <artifact>*:*</artifact>
            <excludes><exclude>META-INF/*.SF</exclude><exclude>META-INF/*.DSA</exclude><exclude>META-INF/*.RSA</exclude></excludes>
          </filter></filters>
        </configuration>
      </plugin>
      <plugin>
        <artifactId>maven-failsafe-plugin</artifactId>
        <version>3.7.0</version>
        <executions><execution><goals><goal>integration-test</goal><goal>verify</goal></goals></execution></executions>
      </plugin>
    </plugins>
  </build>
</project>
