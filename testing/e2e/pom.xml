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
  <artifactId>e2e</artifactId>
  <description>Tests that run real daemons in network namespaces, against real docker clients and real Docker Engines.</description>

  <dependencies>
    <!-- Not used by the code: the daemon that the tests start is built before. -->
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
      <artifactId>provision</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>api</artifactId>
      <version>${project.version}</version>
      <type>test-jar</type>
      <scope>test</scope>
    </dependency>
    <!-- StoredDataTest reads Raft files, and the client modules exclude this one. -->
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>raft</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter-params</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.junit.platform</groupId>
      <artifactId>junit-platform-launcher</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>property</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <artifactId>maven-surefire-plugin</artifactId>
        <configuration>
          <systemPropertyVariables>
            <skep.newer.docker>${skep.newer.docker}</skep.newer.docker>
            <skep.home>${maven.multiModuleProjectDirectory}</skep.home>
          </systemPropertyVariables>
        </configuration>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <!-- Every test here needs root. -->
    <profile>
      <id>quick</id>
      <properties>
        <skipTests>true</skipTests>
      </properties>
    </profile>
  </profiles>
</project>
