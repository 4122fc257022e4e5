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
  <artifactId>operations</artifactId>
  <description>The work on apps and their data that the API and the leader start.</description>

  <dependencies>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>node</artifactId>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>task</artifactId>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>http</artifactId>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-api</artifactId>
    </dependency>
  </dependencies>
</project>
