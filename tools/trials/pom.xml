<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.pbft</groupId>
    <artifactId>pbft-parent</artifactId>
    <version>${revision}</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>pbft-trials</artifactId>
  <name>pbft-trials</name>
  <description>Conformance trials with outside programs</description>

  <properties>
    <module.name>io.pbft.trials</module.name>
    <maven.deploy.skip>true</maven.deploy.skip>
    <class.path.file>class-path</class.path.file>
  </properties>

  <dependencies>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-benchmarks</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-testing</artifactId></dependency>
    <dependency>
      <groupId>org.apache.zookeeper</groupId>
      <artifactId>zookeeper</artifactId>
      <!-- ZooKeeper uses the JDK's transport by default and would otherwise pull in an older Netty. -->
      <exclusions>
        <exclusion><groupId>io.netty</groupId><artifactId>*</artifactId></exclusion>
      </exclusions>
    </dependency>
    <!-- ZooKeeper's server needs these libraries but does not pull them in. -->
    <dependency><groupId>org.xerial.snappy</groupId><artifactId>snappy-java</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>io.dropwizard.metrics</groupId><artifactId>metrics-core</artifactId><scope>runtime</scope></dependency>
    <!-- Curator's widely used ZooKeeper recipes, which are tested against pbft. -->
    <dependency>
      <groupId>org.apache.curator</groupId>
      <artifactId>curator-recipes</artifactId>
      <scope>test</scope>
      <exclusions>
        <exclusion><groupId>org.apache.zookeeper</groupId><artifactId>*</artifactId></exclusion>
      </exclusions>
    </dependency>
  </dependencies>

  <build>
    <!-- tools/trials/run refers to the jar by this name. -->
    <finalName>trials</finalName>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-compiler-plugin</artifactId>
        <executions>
          <execution>
            <id>default-compile</id>
            <configuration>
              <compileSourceRoots>
                <root>${project.build.sourceDirectory}</root>
                <root>${maven.multiModuleProjectDirectory}/services/guest/src/fixtures/java</root>
              </compileSourceRoots>
              <compilerArgs combine.children="append">
                <!-- The comparison systems use annotations that are missing from their class path. -->
                <arg>-Xlint:-classfile</arg>
              </compilerArgs>
            </configuration>
          </execution>
          <execution>
            <id>default-testCompile</id>
            <configuration>
              <compilerArgs combine.children="append">
                <arg>-Xlint:-classfile</arg>
              </compilerArgs>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <!-- Writes the class path for tools/trials/run. -->
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-dependency-plugin</artifactId>
        <version>3.11.0</version>
        <executions>
          <execution>
            <id>class-path</id>
            <phase>package</phase>
            <goals><goal>build-classpath</goal></goals>
            <configuration>
              <outputFile>${project.build.directory}/${class.path.file}</outputFile>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <!-- ZooKeeper's own tests and their launcher, for tools/trials/run zookeeper-tests. -->
    <profile>
      <id>zookeeper-tests</id>
      <properties>
        <class.path.file>class-path-zookeeper-tests</class.path.file>
      </properties>
      <dependencies>
        <dependency>
          <groupId>org.apache.zookeeper</groupId><artifactId>zookeeper</artifactId><version>${zookeeper.version}</version>
          <type>test-jar</type><scope>runtime</scope>
          <exclusions>
            <exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion>
          </exclusions>
        </dependency>
        <dependency>
          <groupId>org.junit.platform</groupId><artifactId>junit-platform-console-standalone</artifactId>
          <!-- Not in JUnit's BOM. This must be the platform version that matches ${junit.version}. -->
          <version>1.14.5</version>
          <scope>runtime</scope>
        </dependency>
        <dependency><groupId>org.hamcrest</groupId><artifactId>hamcrest</artifactId><version>3.0</version><scope>runtime</scope></dependency>
        <dependency><groupId>org.mockito</groupId><artifactId>mockito-core</artifactId><scope>runtime</scope></dependency>
        <dependency><groupId>junit</groupId><artifactId>junit</artifactId><version>4.13.2</version><scope>runtime</scope></dependency>
        <dependency><groupId>commons-cli</groupId><artifactId>commons-cli</artifactId><version>1.11.0</version><scope>runtime</scope></dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
