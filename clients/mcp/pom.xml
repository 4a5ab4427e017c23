<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.sandstore</groupId><artifactId>sandstore</artifactId><version>0.5.0</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>sandstore-mcp</artifactId>
  <name>Sand Store: mcp</name>
  <description>A Model Context Protocol server for agents.</description>

  <properties>
    <mcp.version>2.2.1</mcp.version>
  </properties>

  <dependencies>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-workspaces</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>org.eclipse.jetty</groupId><artifactId>jetty-server</artifactId></dependency>
    <dependency><groupId>com.fasterxml.jackson.core</groupId><artifactId>jackson-databind</artifactId></dependency>
    <dependency><groupId>io.modelcontextprotocol.sdk</groupId><artifactId>mcp-core</artifactId><version>${mcp.version}</version></dependency>
    <dependency>
      <groupId>io.modelcontextprotocol.sdk</groupId><artifactId>mcp-json-jackson2</artifactId><version>${mcp.version}</version>
      <!-- The tools validate their own arguments (decision 61). -->
      <exclusions><exclusion><groupId>com.networknt</groupId><artifactId>json-schema-validator</artifactId></exclusion></exclusions>
    </dependency>
  </dependencies>
</project>
