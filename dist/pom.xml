<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.pbft</groupId>
    <artifactId>pbft-parent</artifactId>
    <version>${revision}</version>
  </parent>
  <artifactId>pbft-dist</artifactId>
  <packaging>pom</packaging>
  <name>pbft-dist</name>
  <description>Installation packages: target/pbft-VERSION.tar.gz and target/pbft_VERSION_all.deb</description>

  <properties>
    <module.name>io.pbft.dist</module.name>
    <maven.deploy.skip>true</maven.deploy.skip>
    <top>${project.basedir}/..</top>
    <executable.jar>${top}/pbft-cli/target/pbft.jar</executable.jar>
    <manual>${project.build.directory}/manual</manual>
  </properties>

  <dependencies>
    <!-- Ensures that the packaged jar is built first. -->
    <dependency><groupId>io.pbft</groupId><artifactId>pbft-cli</artifactId></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-antrun-plugin</artifactId>
        <version>3.1.0</version>
        <executions>
          <execution>
            <id>manual</id>
            <phase>prepare-package</phase>
            <goals><goal>run</goal></goals>
            <configuration>
              <target>
                <delete dir="${manual}"/>
                <copy todir="${manual}">
                  <fileset dir="${top}" includes="docs/ CHANGELOG.md SECURITY.md examples/verify_*.py examples/ledger-vectors/"/>
                </copy>
                <copy file="src/README.md.template" tofile="${manual}/README.md"/>
                <!-- The packages contain no sources, so a link to them becomes a path. PackagesIT finds any that this misses. -->
                <replaceregexp flags="g" encoding="UTF-8" replace="\1 (`\2` in the source repository)">
                  <regexp pattern="\[([^\[\]]+)\]\((?:\.\./)*(CONTRIBUTING\.md|(?:spec/|tools/|examples/(?!verify_|ledger-)|[\w/-]+/src/)[^)#]*)[^)]*\)"/>
                  <fileset dir="${manual}" includes="**/*.md"/>
                </replaceregexp>
              </target>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-assembly-plugin</artifactId>
        <version>3.8.0</version>
        <executions>
          <execution>
            <id>archive</id>
            <phase>package</phase>
            <goals><goal>single</goal></goals>
            <configuration>
              <descriptors><descriptor>src/archive.xml</descriptor></descriptors>
              <finalName>pbft-${project.version}</finalName>
              <appendAssemblyId>false</appendAssemblyId>
              <attach>false</attach>
              <tarLongFileMode>posix</tarLongFileMode>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.vafer</groupId>
        <artifactId>jdeb</artifactId>
        <version>1.15</version>
        <executions>
          <execution>
            <id>debian</id>
            <phase>package</phase>
            <goals><goal>jdeb</goal></goals>
            <configuration>
              <deb>${project.build.directory}/pbft_${project.version}_all.deb</deb>
              <controlDir>${project.basedir}/src/deb/control</controlDir>
              <attach>false</attach>
              <verbose>false</verbose>
              <skipPOMs>false</skipPOMs>
              <dataSet>
                <data>
                  <type>file</type><src>${top}/pbft</src><dst>/usr/lib/pbft/bin/pbft</dst>
                  <mapper><type>perm</type><filemode>755</filemode></mapper>
                </data>
                <data>
                  <type>file</type><src>${executable.jar}</src><dst>/usr/lib/pbft/lib/pbft.jar</dst>
                  <mapper><type>perm</type></mapper>
                </data>
                <data>
                  <type>link</type><linkName>/usr/bin/pbft</linkName><linkTarget>../lib/pbft/bin/pbft</linkTarget>
                </data>
                <data>
                  <type>file</type><src>src/service/pbft@.service</src><dst>/usr/lib/systemd/system/pbft@.service</dst>
                  <mapper><type>perm</type></mapper>
                </data>
                <data>
                  <type>file</type><src>src/service/pbft-recover@.service</src><dst>/usr/lib/systemd/system/pbft-recover@.service</dst>
                  <mapper><type>perm</type></mapper>
                </data>
                <data>
                  <type>file</type><src>src/service/pbft-gateway.service</src><dst>/usr/lib/systemd/system/pbft-gateway.service</dst>
                  <mapper><type>perm</type></mapper>
                </data>
                <data>
                  <type>file</type><src>src/service/pbft.env</src><dst>/etc/pbft/pbft.env</dst>
                  <conffile>true</conffile>
                  <mapper><type>perm</type></mapper>
                </data>
                <data>
                  <type>directory</type><src>${manual}</src>
                  <mapper><type>perm</type><prefix>/usr/share/doc/pbft</prefix></mapper>
                </data>
                <data>
                  <type>directory</type><src>src/licences</src>
                  <mapper><type>perm</type><prefix>/usr/share/doc/pbft/licences</prefix></mapper>
                </data>
                <data>
                  <type>file</type><src>src/deb/copyright</src><dst>/usr/share/doc/pbft/copyright</dst>
                  <mapper><type>perm</type></mapper>
                </data>
              </dataSet>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <!-- Tests the built packages. -->
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-compiler-plugin</artifactId>
        <executions>
          <execution>
            <id>default-testCompile</id>
            <goals><goal>testCompile</goal></goals>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
        <executions>
          <execution><id>default-test</id><goals><goal>test</goal></goals></execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-failsafe-plugin</artifactId>
        <version>${surefire.version}</version>
        <configuration>
          <argLine>@{test.jvm.coverage} ${test.jvm.flags}</argLine>
          <trimStackTrace>false</trimStackTrace>
          <systemPropertyVariables>
            <pbft.archive>${project.build.directory}/pbft-${project.version}.tar.gz</pbft.archive>
            <pbft.deb>${project.build.directory}/pbft_${project.version}_all.deb</pbft.deb>
          </systemPropertyVariables>
        </configuration>
        <executions>
          <execution>
            <id>packages</id>
            <goals><goal>integration-test</goal><goal>verify</goal></goals>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
