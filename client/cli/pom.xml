<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.skep</groupId>
    <artifactId>skep</artifactId>
    <version>0.4.0</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>cli</artifactId>
  <description>The skep command line tool.</description>

  <properties>
    <!-- The commit being built; set by the caller if known. -->
    <skep.commit/>
  </properties>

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
      <artifactId>config</artifactId>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>linux</artifactId>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>network</artifactId>
      <scope>test</scope>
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
      <artifactId>compose</artifactId>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>provision</artifactId>
    </dependency>
    <dependency>
      <groupId>io.skep</groupId>
      <artifactId>dashboard</artifactId>
    </dependency>
    <dependency>
      <groupId>io.netty</groupId>
      <artifactId>netty-codec-http</artifactId>
    </dependency>
    <dependency>
      <groupId>info.picocli</groupId>
      <artifactId>picocli</artifactId>
    </dependency>
    <dependency>
      <groupId>io.nayuki</groupId>
      <artifactId>qrcodegen</artifactId>
      <version>1.8.0</version>
    </dependency>
    <!-- Every module has these two in test scope, which would exclude them at run time. -->
    <dependency>
      <groupId>org.tinylog</groupId>
      <artifactId>tinylog-impl</artifactId>
      <scope>runtime</scope>
    </dependency>
    <dependency>
      <groupId>org.tinylog</groupId>
      <artifactId>slf4j-tinylog</artifactId>
      <scope>runtime</scope>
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
        <artifactId>maven-dependency-plugin</artifactId>
        <executions>
          <execution>
            <!-- The runtime class path of bin/skep, apart from this module's jar. -->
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
