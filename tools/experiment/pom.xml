<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.sandstore</groupId><artifactId>sandstore</artifactId><version>0.5.0</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>sandstore-experiment</artifactId>
  <name>Sand Store: experiment</name>
  <description>Profiles on file systems, in turns, and a report of what differs.</description>
  <dependencies>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-replication</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-bench</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-devcluster</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-node</artifactId><version>${project.version}</version></dependency>
    <!-- The program that LocalCluster starts. -->
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-cli</artifactId><version>${project.version}</version><scope>runtime</scope></dependency>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-client</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>info.picocli</groupId><artifactId>picocli</artifactId></dependency>
    <dependency><groupId>com.fasterxml.jackson.core</groupId><artifactId>jackson-databind</artifactId></dependency>
    <dependency><groupId>org.hipparchus</groupId><artifactId>hipparchus-stat</artifactId><version>4.1</version></dependency>
    <dependency><groupId>tools.profiler</groupId><artifactId>jfr-converter</artifactId><version>4.5</version></dependency>
    <!-- Draws the report's plots in the reader's browser; its script is put into the report. -->
    <dependency><groupId>org.webjars</groupId><artifactId>echarts</artifactId><version>5.5.0</version><scope>runtime</scope></dependency>
  </dependencies>
  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
        <configuration>
          <systemPropertyVariables>
            <sandstore.checkout>${project.basedir}/../..</sandstore.checkout>
          </systemPropertyVariables>
        </configuration>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-dependency-plugin</artifactId>
        <executions>
          <execution>
            <phase>package</phase>
            <goals><goal>copy-dependencies</goal></goals>
            <configuration>
              <outputDirectory>${project.build.directory}/lib</outputDirectory>
              <includeArtifactIds>echarts,hipparchus-core,hipparchus-stat,jfr-converter</includeArtifactIds>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
