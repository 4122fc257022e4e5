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
  <artifactId>yaml</artifactId>
  <description>Reads YAML into values that know their file and line.</description>

  <dependencies>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>common</artifactId>
    </dependency>
    <dependency>
      <groupId>org.snakeyaml</groupId>
      <artifactId>snakeyaml-engine</artifactId>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>property</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>
</project>
