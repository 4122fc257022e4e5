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
  <artifactId>task</artifactId>
  <description>Runs swarm tasks as containers.</description>

  <dependencies>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>backup</artifactId>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>agent</artifactId>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>engine</artifactId>
    </dependency>
    <dependency>
      <groupId>io.avaje</groupId>
      <artifactId>avaje-json-core</artifactId>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-api</artifactId>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>containerd</artifactId>
      <version>${project.version}</version>
      <type>test-jar</type>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>engine</artifactId>
      <version>${project.version}</version>
      <type>test-jar</type>
      <scope>test</scope>
    </dependency>
    <dependency>
      <!-- NettyLeakCheck -->
      <groupId>io.skep</groupId>
      <artifactId>http</artifactId>
      <version>${project.version}</version>
      <type>test-jar</type>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <artifactId>maven-surefire-plugin</artifactId>
        <configuration>
          <!-- For a cgroup hierarchy that crun accepts. -->
          <jvm>${skep.test.jvm}</jvm>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
