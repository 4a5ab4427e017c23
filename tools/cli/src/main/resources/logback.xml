<configuration>
  <!-- Not a word of logback itself: the unused appender is on purpose. -->
  <statusListener class="ch.qos.logback.core.status.NopStatusListener"/>
  <!-- Whatever loops: no line repeats without a bound. -->
  <turboFilter class="io.sandstore.cli.RepeatedLines"/>
  <conversionRule conversionWord="escapedMessage" class="io.sandstore.cli.EscapedLogMessage"/>
  <contextName>${SANDSTORE_NAME:-sandstore}</contextName>
  <!-- SANDSTORE_LOG_FORMAT chooses one of these by its name. -->
  <appender name="text" class="ch.qos.logback.core.ConsoleAppender">
    <target>System.err</target>
    <encoder><pattern>%d{HH:mm:ss.SSS} %-5level %logger{0} - %escapedMessage</pattern></encoder>
  </appender>
  <appender name="json" class="ch.qos.logback.core.ConsoleAppender">
    <target>System.err</target>
    <encoder class="ch.qos.logback.classic.encoder.JsonEncoder">
      <withSequenceNumber>false</withSequenceNumber>
      <withNanoseconds>false</withNanoseconds>
      <withMDC>false</withMDC>
      <withArguments>false</withArguments>
      <withMessage>false</withMessage>
      <withFormattedMessage>true</withFormattedMessage>
    </encoder>
  </appender>
  <!-- Who keeps these events turns it on. -->
  <logger name="audit" level="OFF"/>
  <!-- Commands other than node and cluster show errors only. -->
  <logger name="io.sandstore" level="${sandstore.log:-NULL}"/>
  <root level="${SANDSTORE_LOG_LEVEL:-INFO}"><appender-ref ref="${SANDSTORE_LOG_FORMAT:-text}"/></root>
</configuration>
