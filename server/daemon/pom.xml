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
  <artifactId>daemon</artifactId>
  <description>The skepd daemon: wiring, startup and shutdown.</description>

  <properties>
    <!-- The commit being built; set by the caller if known. -->
    <skep.commit/>
  </properties>

  <dependencies>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>config</artifactId>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>acme</artifactId>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>http</artifactId>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>node</artifactId>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>api</artifactId>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>agent</artifactId>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>manager</artifactId>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>engine</artifactId>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>task</artifactId>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-api</artifactId>
    </dependency>
    <dependency>
      <groupId>org.tinylog</groupId>
      <artifactId>slf4j-tinylog</artifactId>
      <scope>compile</scope>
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
    <resources>
      <resource>
        <directory>src/main/resources</directory>
        <filtering>true</filtering>
      </resource>
    </resources>
    <plugins>
      <plugin>
        <artifactId>maven-surefire-plugin</artifactId>
        <configuration>
          <!-- All other modules have finished by now, or depend on this one. -->
          <forkCount>2</forkCount>
          <jvm>${skep.test.jvm}</jvm>
        </configuration>
      </plugin>
      <plugin>
        <artifactId>maven-dependency-plugin</artifactId>
        <executions>
          <execution>
            <!-- The runtime class path of bin/skepd, apart from this module's jar. -->
            <id>runtime-jars</id>
            <goals><goal>copy-dependencies</goal></goals>
            <phase>package</phase>
            <configuration>
              <includeScope>runtime</includeScope>
              <outputDirectory>${project.build.directory}/lib</outputDirectory>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
