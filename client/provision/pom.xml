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
  <artifactId>provision</artifactId>
  <description>Installs, upgrades and resets the hosts of a cluster over ssh.</description>

  <dependencies>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>backup-file</artifactId>
      <!-- The client reads snapshots, but runs no Raft. PackageOrderTest checks that. -->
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
      <artifactId>compose</artifactId>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>config</artifactId>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>http</artifactId>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>yaml</artifactId>
    </dependency>
    <dependency>
      <groupId>com.google.protobuf</groupId>
      <artifactId>protobuf-java</artifactId>
    </dependency>
    <dependency>
      <groupId>org.apache.commons</groupId>
      <artifactId>commons-compress</artifactId>
    </dependency>
  </dependencies>
</project>
