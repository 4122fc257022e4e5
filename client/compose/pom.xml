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
  <artifactId>compose</artifactId>
  <description>Reads Compose files and deploys them as stacks.</description>

  <dependencies>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>backup-file</artifactId>
      <!-- Only the age format is used. -->
      <exclusions>
        <exclusion>
          <groupId>io.skep</groupId>
          <artifactId>raft</artifactId>
        </exclusion>
      </exclusions>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>certs</artifactId>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>common</artifactId>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>http</artifactId>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>linux</artifactId>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>yaml</artifactId>
    </dependency>
    <dependency>
      <groupId>io.netty</groupId>
      <artifactId>netty-codec-http</artifactId>
    </dependency>
    <dependency>
      <!-- NettyLeakCheck -->
      <groupId>io.skep</groupId>
      <artifactId>http</artifactId>
      <version>${project.version}</version>
      <type>test-jar</type>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>property</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>
</project>
