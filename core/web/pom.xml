<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.sandstore</groupId><artifactId>sandstore</artifactId><version>0.5.0</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>sandstore-web</artifactId>
  <name>Sand Store: web</name>
  <description>A node's dashboard, and what the web console shares with it.</description>

  <properties>
    <!-- package.json names the same version, for its types. -->
    <npm.package>preact@11.3.1</npm.package>
  </properties>

  <dependencies>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-base</artifactId><version>${project.version}</version></dependency>
  </dependencies>

  <build>
    <resources>
      <resource><directory>src/main/resources</directory></resource>
      <resource>
        <directory>target/npm/node_modules/preact</directory>
        <includes><include>dist/preact.mjs</include><include>hooks/dist/hooks.mjs</include><include>LICENSE</include></includes>
        <targetPath>io/sandstore/web/preact</targetPath>
      </resource>
    </resources>
    <plugins>
      <plugin><groupId>org.codehaus.mojo</groupId><artifactId>exec-maven-plugin</artifactId></plugin>
    </plugins>
  </build>
</project>
