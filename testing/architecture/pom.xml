<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.skep</groupId>
    <artifactId>skep</artifactId>
    <version>0.7.0</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>architecture</artifactId>
  <description>Tests of the whole project: dependencies between packages and modules, and the links in the manual.</description>

  <!-- Every module is compiled before these tests read its classes. -->
  <dependencies>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>daemon</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>cli</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>simulation</artifactId>
      <version>${project.version}</version>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>load</artifactId>
      <version>${project.version}</version>
      <scope>test</scope>
    </dependency>
    <!-- The client excludes it, but LimitsPageTest loads the manager's classes. -->
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>raft</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>
</project>
