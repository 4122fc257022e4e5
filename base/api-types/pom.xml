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
  <artifactId>api-types</artifactId>
  <description>The routes, requests, responses and codes of the /skep/ API, shared by the daemon and its clients.</description>

  <dependencies>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>common</artifactId>
    </dependency>
  </dependencies>
</project>
