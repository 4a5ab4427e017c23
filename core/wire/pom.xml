<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>io.sandstore</groupId><artifactId>sandstore</artifactId><version>0.5.0</version><relativePath>../../pom.xml</relativePath></parent>
  <artifactId>sandstore-wire</artifactId>
  <name>Sand Store: wire</name>

  <dependencies>
    <dependency><groupId>com.google.protobuf</groupId><artifactId>protobuf-java</artifactId></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>io.github.ascopes</groupId>
        <artifactId>protobuf-maven-plugin</artifactId>
        <version>5.1.14</version>
        <configuration><protoc>${protobuf.version}</protoc></configuration>
        <executions><execution><goals><goal>generate</goal></goals></execution></executions>
      </plugin>
      <plugin>
        <!-- Protobuf has no aliases for fields. This adds those in DeprecatedFields.java at protoc's insertion points. -->
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-antrun-plugin</artifactId>
        <executions>
          <execution>
            <id>deprecated-fields</id>
            <phase>process-sources</phase>
            <goals><goal>run</goal></goals>
            <configuration>
              <target>
                <fileset id="renamed" dir="${project.build.directory}/generated-sources/protobuf/io/sandstore/wire"
                         includes="NodeStatus*.java Header*.java WriteBlockReply*.java NewExtent*.java BlockRecord*.java"/>
                <property name="message" value="sandstore\.v1\.(NodeStatus|Header|WriteBlockReply|NewExtent|BlockRecord)"/>
                <replaceregexp match="// @@protoc_insertion_point\(interface_extends:${message}\)" replace="DeprecatedFields.Of\1," encoding="UTF-8">
                  <fileset refid="renamed"/>
                </replaceregexp>
                <replaceregexp match="// @@protoc_insertion_point\(builder_implements:${message}\)" replace="DeprecatedFields.Of\1Builder," encoding="UTF-8">
                  <fileset refid="renamed"/>
                </replaceregexp>
              </target>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-compiler-plugin</artifactId>
        <configuration>
          <!-- Warnings about generated code do not fail the build. -->
          <compilerArgs combine.self="override"/>
          <proc>none</proc>
          <showWarnings>false</showWarnings>
        </configuration>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-jar-plugin</artifactId>
        <configuration>
          <archive><manifestEntries><Automatic-Module-Name>io.sandstore.wire</Automatic-Module-Name></manifestEntries></archive>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
