<?xml version="1.0" encoding="UTF-8"?>
<!-- The contents of pbft-VERSION.tar.gz. File modes are explicit so that they do not depend on the checkout. -->
<assembly xmlns="http://maven.apache.org/ASSEMBLY/2.2.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/ASSEMBLY/2.2.0 http://maven.apache.org/xsd/assembly-2.2.0.xsd">
  <id>archive</id>
  <formats><format>tar.gz</format></formats>
  <files>
    <file><source>${top}/pbft</source><outputDirectory>bin</outputDirectory><fileMode>0755</fileMode></file>
    <file><source>${executable.jar}</source><outputDirectory>lib</outputDirectory><fileMode>0644</fileMode></file>
    <file><source>${top}/LICENSE</source><fileMode>0644</fileMode></file>
  </files>
  <fileSets>
    <fileSet><directory>${argument.files}</directory><outputDirectory>lib</outputDirectory><fileMode>0644</fileMode><directoryMode>0755</directoryMode></fileSet>
    <fileSet><directory>${manual}</directory><outputDirectory></outputDirectory><fileMode>0644</fileMode><directoryMode>0755</directoryMode></fileSet>
    <fileSet><directory>src/licences</directory><outputDirectory>licences</outputDirectory><fileMode>0644</fileMode><directoryMode>0755</directoryMode></fileSet>
    <fileSet><directory>src/service</directory><outputDirectory>service</outputDirectory><fileMode>0644</fileMode><directoryMode>0755</directoryMode></fileSet>
  </fileSets>
</assembly>
