<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.pbft</groupId>
    <artifactId>pbft-parent</artifactId>
    <version>${revision}</version>
  </parent>
  <artifactId>pbft-cli</artifactId>
  <name>pbft-cli</name>
  <description>The pbft command</description>

  <properties>
    <module.name>io.pbft.cli</module.name>
    <test.jvm.locale>${test.jvm.unusual}</test.jvm.locale>
    <forkCount>2</forkCount>
    <fixtures.replica>pbft-replica/src/fixtures/java</fixtures.replica>
    <fixtures.gateway>services/gateway/src/fixtures/java</fixtures.gateway>
    <fixtures.assembler>services/guest/src/fixtures/java</fixtures.assembler>
    <maven.deploy.skip>true</maven.deploy.skip>
  </properties>

  <dependencies>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-simulator</artifactId></dependency>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-replica</artifactId></dependency>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-client</artifactId></dependency>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-zookeeper</artifactId></dependency>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-etcd</artifactId></dependency>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-guest</artifactId></dependency>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-support</artifactId></dependency>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-gateway</artifactId></dependency>
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-audit</artifactId></dependency>
    <!-- "pbft service new" copies this library into each project, and applications test against pbft.jar. -->
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-testing</artifactId><scope>runtime</scope></dependency>
    <dependency><groupId>info.picocli</groupId><artifactId>picocli</artifactId></dependency>
    <dependency><groupId>com.fasterxml.jackson.core</groupId><artifactId>jackson-databind</artifactId></dependency>
    <dependency><groupId>org.hdrhistogram</groupId><artifactId>HdrHistogram</artifactId></dependency>
    <dependency><groupId>ch.qos.logback</groupId><artifactId>logback-classic</artifactId></dependency>
  </dependencies>

  <build>
    <plugins>
      <!-- The *IT tests run the executable jar in real processes. -->
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-failsafe-plugin</artifactId>
        <version>${surefire.version}</version>
        <configuration>
          <argLine>@{test.jvm.coverage} ${test.jvm.flags}</argLine>
          <!-- One cluster of processes already saturates two cores. -->
          <forkCount>1</forkCount>
          <trimStackTrace>false</trimStackTrace>
          <systemPropertyVariables>
            <pbft.jar>${project.build.directory}/pbft.jar</pbft.jar>
            <maven.home>${maven.home}</maven.home>
          </systemPropertyVariables>
        </configuration>
        <executions>
          <execution>
            <id>whole-command</id>
            <goals><goal>integration-test</goal><goal>verify</goal></goals>
          </execution>
        </executions>
      </plugin>
      <!-- META-INF/licences lists the bundled libraries and their licences. -->
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-resources-plugin</artifactId>
        <executions>
          <execution>
            <id>licences</id>
            <phase>process-resources</phase>
            <goals><goal>copy-resources</goal></goals>
            <configuration>
              <outputDirectory>${project.build.outputDirectory}/META-INF/licences</outputDirectory>
              <resources><resource><directory>${maven.multiModuleProjectDirectory}/dist/src/licences</directory></resource></resources>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <!-- "pbft service new" writes these jars and POMs into each project. -->
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-dependency-plugin</artifactId>
        <version>3.11.0</version>
        <executions>
          <execution>
            <id>starter</id>
            <phase>prepare-package</phase>
            <goals><goal>copy</goal><goal>copy-dependencies</goal></goals>
            <configuration>
              <outputDirectory>${project.build.outputDirectory}/META-INF/starter</outputDirectory>
              <overWriteReleases>true</overWriteReleases>
              <overWriteSnapshots>true</overWriteSnapshots>
              <artifactItems>
                <item><groupId>io.pbft</groupId><artifactId>pbft-parent</artifactId><version>${project.version}</version><type>pom</type></item>
              </artifactItems>
              <includeGroupIds>io.pbft</includeGroupIds>
              <excludeArtifactIds>pbft-audit,pbft-etcd,pbft-gateway,pbft-guest,pbft-support,pbft-zookeeper</excludeArtifactIds>
              <copyPom>true</copyPom>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <!-- One executable jar with everything in it: target/pbft.jar, which the launcher at the root runs. -->
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-shade-plugin</artifactId>
        <version>3.6.2</version>
        <executions>
          <execution>
            <id>executable</id>
            <phase>package</phase>
            <goals><goal>shade</goal></goals>
            <configuration>
              <outputFile>${project.build.directory}/pbft.jar</outputFile>
              <createDependencyReducedPom>false</createDependencyReducedPom>
              <filters>
                <filter>
                  <artifact>*:*</artifact>
                  <excludes>
                    <!-- The signatures and module descriptors of the original jars do not apply to the merged jar. -->
                    <exclude>META-INF/*.SF</exclude>
                    <exclude>META-INF/*.DSA</exclude>
                    <exclude>META-INF/*.RSA</exclude>
                    <exclude>META-INF/MANIFEST.MF</exclude>
                    <exclude>META-INF/INDEX.LIST</exclude>
                    <exclude>META-INF/maven/**</exclude>
                    <exclude>META-INF/proguard/**</exclude>
                    <exclude>module-info.class</exclude>
                    <exclude>META-INF/versions/*/module-info.class</exclude>
                    <exclude>META-INF/versions/*/OSGI-INF/**</exclude>
                  </excludes>
                </filter>
              </filters>
              <transformers>
                <transformer implementation="org.apache.maven.plugins.shade.resource.ServicesResourceTransformer"/>
                <transformer implementation="org.apache.maven.plugins.shade.resource.ApacheLicenseResourceTransformer"/>
                <transformer implementation="org.apache.maven.plugins.shade.resource.IncludeResourceTransformer">
                  <resource>META-INF/LICENSE</resource>
                  <file>${maven.multiModuleProjectDirectory}/LICENSE</file>
                </transformer>
                <transformer implementation="org.apache.maven.plugins.shade.resource.ApacheNoticeResourceTransformer">
                  <addHeader>false</addHeader>
                </transformer>
                <transformer implementation="org.apache.maven.plugins.shade.resource.AppendingTransformer">
                  <resource>META-INF/io.netty.versions.properties</resource>
                </transformer>
                <transformer implementation="org.apache.maven.plugins.shade.resource.ManifestResourceTransformer">
                  <mainClass>io.pbft.cli.Main</mainClass>
                  <manifestEntries>
                    <Implementation-Title>pbft</Implementation-Title>
                    <Implementation-Version>${project.version}</Implementation-Version>
                    <Multi-Release>true</Multi-Release>
                    <!-- LMDB needs native access. Unlike command-line flags, manifest entries add no startup time. -->
                    <Enable-Native-Access>ALL-UNNAMED</Enable-Native-Access>
                  </manifestEntries>
                </transformer>
              </transformers>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <!-- MixedMachinesIT builds a service with these files. They are large, so the other tiers do not download them. -->
    <profile>
      <id>long</id>
      <properties>
        <kotlin.version>2.5.0</kotlin.version>
      </properties>
      <build>
        <plugins>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-dependency-plugin</artifactId>
            <version>3.11.0</version>
            <executions>
              <execution>
                <id>mixed-machines</id>
                <phase>pre-integration-test</phase>
                <goals><goal>copy</goal></goals>
                <configuration>
                  <outputDirectory>${project.build.directory}/mixed-machines</outputDirectory>
                  <stripVersion>true</stripVersion>
                  <overWriteReleases>true</overWriteReleases>
                  <artifactItems>
                    <item><groupId>org.jetbrains.kotlin</groupId><artifactId>kotlin-compiler-embeddable</artifactId><version>${kotlin.version}</version></item>
                    <item><groupId>org.jetbrains.kotlin</groupId><artifactId>kotlin-daemon-embeddable</artifactId><version>${kotlin.version}</version></item>
                    <item><groupId>org.jetbrains.kotlin</groupId><artifactId>kotlin-build-tools-api</artifactId><version>${kotlin.version}</version></item>
                    <item><groupId>org.jetbrains.kotlin</groupId><artifactId>kotlin-stdlib</artifactId><version>${kotlin.version}</version></item>
                    <item><groupId>org.jetbrains.kotlin</groupId><artifactId>kotlin-reflect</artifactId><version>1.6.10</version></item>
                    <item><groupId>org.jetbrains.kotlinx</groupId><artifactId>kotlinx-coroutines-core-jvm</artifactId><version>1.8.0</version></item>
                    <item><groupId>org.jetbrains</groupId><artifactId>annotations</artifactId><version>13.0</version></item>
                    <item><groupId>com.google.guava</groupId><artifactId>guava</artifactId><version>33.8.0-jre</version></item>
                    <item><groupId>org.apache.commons</groupId><artifactId>commons-lang3</artifactId><version>3.22.0</version></item>
                    <item><groupId>org.bouncycastle</groupId><artifactId>bcprov-jdk18on</artifactId><version>${bouncycastle.version}</version></item>
                  </artifactItems>
                </configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
    <!-- Optional. Reduces the cost of signatures to a third on Linux. Every Linux build includes both architectures. -->
    <profile>
      <id>accelerator</id>
      <activation><os><name>Linux</name></os></activation>
      <dependencies>
        <dependency>
          <groupId>software.amazon.cryptools</groupId><artifactId>AmazonCorrettoCryptoProvider</artifactId>
          <classifier>linux-x86_64</classifier><scope>runtime</scope>
        </dependency>
      </dependencies>
      <build>
        <plugins>
          <!-- Both libraries have the same name, so the one for arm64 gets a directory, in which NativeLibrary finds it. -->
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-dependency-plugin</artifactId>
            <version>3.11.0</version>
            <executions>
              <execution>
                <id>accelerator-arm64</id>
                <phase>generate-resources</phase>
                <goals><goal>unpack</goal></goals>
                <configuration>
                  <artifactItems>
                    <artifactItem>
                      <groupId>software.amazon.cryptools</groupId><artifactId>AmazonCorrettoCryptoProvider</artifactId>
                      <version>${corretto.crypto.version}</version><classifier>linux-aarch_64</classifier>
                      <includes>**/*.so</includes>
                      <outputDirectory>${project.build.outputDirectory}/META-INF/native/linux-aarch_64</outputDirectory>
                    </artifactItem>
                  </artifactItems>
                </configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
