<?xml version="1.0" encoding="UTF-8"?>
<!--
  mvn -f junit install -DskipTests     builds the program with Cargo, and installs a jar that carries it
  -Dprogram=FILE                       carries this program instead
  -Dprogram=none                       carries none: the jar then finds it in the PATH
-->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>trial</groupId>
  <artifactId>trial-junit</artifactId>
  <version>0.1.0</version>
  <description>A whole Kafka cluster for JUnit 5 and 6: served on real sockets, or simulated with your program inside</description>
  <licenses>
    <license>
      <name>Apache-2.0</name>
    </license>
  </licenses>
  <properties>
    <maven.compiler.release>25</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <program>cargo</program>
    <arch>${os.arch}</arch>
  </properties>
  <dependencies>
    <!-- Reads what trial serve prints. -->
    <dependency>
      <groupId>com.google.code.gson</groupId>
      <artifactId>gson</artifactId>
      <version>2.15.0</version>
    </dependency>
    <dependency>
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter</artifactId>
      <version>6.1.3</version>
      <scope>provided</scope>
    </dependency>
  </dependencies>
  <build>
    <plugins>
      <plugin>
        <artifactId>maven-enforcer-plugin</artifactId>
        <version>3.8.0</version>
        <executions>
          <execution>
            <goals>
              <goal>enforce</goal>
            </goals>
            <configuration>
              <rules>
                <requireMavenVersion>
                  <version>[3.10,)</version>
                </requireMavenVersion>
              </rules>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <artifactId>maven-antrun-plugin</artifactId>
        <version>3.2.0</version>
        <executions>
          <execution>
            <phase>generate-resources</phase>
            <goals>
              <goal>run</goal>
            </goals>
            <configuration>
              <target xmlns:if="ant:if" xmlns:unless="ant:unless">
                <condition property="builds"><equals arg1="${program}" arg2="cargo"/></condition>
                <condition property="bare"><equals arg1="${program}" arg2="none"/></condition>
                <condition property="ending" value=".exe" else=""><os family="windows"/></condition>
                <condition property="carried" value="../target/release/trial${ending}" else="${program}">
                  <isset property="builds"/>
                </condition>
                <exec executable="cargo" dir=".." failonerror="true" if:set="builds">
                  <arg line="build --release --locked -p trial --target-dir target"/>
                </exec>
                <!-- Program.java looks there. -->
                <property name="programs" value="${project.build.outputDirectory}/trial/junit/programs"/>
                <condition property="system" value="Windows" else="${os.name}"><os family="windows"/></condition>
                <delete dir="${programs}"/>
                <copy file="${carried}" tofile="${programs}/${system}/${arch}/trial" unless:set="bare"/>
              </target>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <artifactId>maven-compiler-plugin</artifactId>
        <version>3.16.0</version>
        <configuration>
          <compilerArgs>
            <arg>-Xlint:all</arg>
            <arg>-Werror</arg>
          </compilerArgs>
        </configuration>
      </plugin>
      <plugin>
        <artifactId>maven-surefire-plugin</artifactId>
        <version>3.7.0</version>
      </plugin>
    </plugins>
  </build>
</project>
