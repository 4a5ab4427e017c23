<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <parent><groupId>io.sandstore</groupId><artifactId>sandstore</artifactId><version>0.5.0</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>sandstore-compare</artifactId>
  <name>Sand Store: comparison with peers</name>

  <dependencies>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-bench</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-devcluster</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-experiment</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-testkit</artifactId><version>${project.version}</version></dependency>
    <!-- The program that LocalCluster starts. -->
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-cli</artifactId><version>${project.version}</version><scope>runtime</scope></dependency>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-client</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>io.sandstore</groupId><artifactId>sandstore-control</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>info.picocli</groupId><artifactId>picocli</artifactId></dependency>
    <dependency><groupId>software.amazon.awssdk</groupId><artifactId>s3</artifactId></dependency>
    <!-- The servers of HDFS, as shaded jars without dependencies that could meet ours. -->
    <dependency><groupId>org.apache.hadoop</groupId><artifactId>hadoop-client-api</artifactId><version>3.5.0</version></dependency>
    <dependency><groupId>org.apache.hadoop</groupId><artifactId>hadoop-client-runtime</artifactId><version>3.5.0</version><scope>runtime</scope></dependency>
    <dependency><groupId>ch.qos.reload4j</groupId><artifactId>reload4j</artifactId><version>1.2.27</version><scope>runtime</scope></dependency>
    <dependency><groupId>org.apache.hadoop</groupId><artifactId>hadoop-client-minicluster</artifactId><version>3.5.0</version><scope>runtime</scope></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-dependency-plugin</artifactId>
        <executions>
          <execution>
            <phase>package</phase>
            <goals><goal>copy-dependencies</goal></goals>
            <configuration>
              <outputDirectory>${project.build.directory}/lib</outputDirectory>
              <includeScope>runtime</includeScope>
              <excludeGroupIds>io.sandstore</excludeGroupIds>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
