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
  <artifactId>store</artifactId>
  <description>The cluster state: tables, indexes, transactions, snapshots, watches; the Consensus interface and its Raft adapter.</description>

  <dependencies>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>wire</artifactId>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>common</artifactId>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>raft</artifactId>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>property</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>
</project>
