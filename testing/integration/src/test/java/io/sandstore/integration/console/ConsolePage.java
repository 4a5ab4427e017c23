package io.sandstore.integration.console;

import io.sandstore.integration.Browser;
import io.sandstore.integration.TestCluster;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Operates the console in a browser as a user does: by the texts and labels that it shows. */
record ConsolePage(Browser browser) {
  private static final Path SCREENSHOTS = Path.of("target/screenshots/console");
  private static final Duration WAIT_MAX = Duration.ofSeconds(60);

  /** Goes to an address such as {@code files?path=/data}, and waits for its data. */
  void visit(String address) throws Exception {
    browser.evaluate("location.hash = '#/" + address + "'");
    settle();
  }

  /** Waits until the page has rendered, and until no part of it is loading. */
  private void settle() throws Exception {
    browser.evaluate("new Promise(done => setTimeout(done, 50))");
    awaitTrue("!document.querySelector('.pending, [aria-busy=true]')");
  }

  /** Clicks the first link or button with this text or label, outside any dialog. */
  void click(String name) throws Exception {
    browser.click("//main" + control(name));
  }

  /** Clicks a button of the open dialog, and waits until the dialog has closed. */
  void answer(String name) throws Exception {
    submit(name);
    awaitTrue("!document.querySelector('dialog')");
  }

  /** Clicks a button of the open dialog. */
  void submit(String name) throws Exception {
    browser.click("//dialog" + control(name));
  }

  private static String control(String name) {
    return "//*[self::a or self::button][normalize-space()=\"%1$s\" or @aria-label=\"%1$s\"]"
        .formatted(name);
  }

  /** Replaces the text of a field of the open dialog. */
  void fill(String label, String text) throws Exception {
    String field = "//dialog//label[starts-with(., '" + label + "')]/input";
    browser.clear(field);
    browser.type(field, text);
  }

  void choose(String label, String option) throws Exception {
    browser.click("//dialog//label[starts-with(., '%s')]//option[.='%s']".formatted(label, option));
  }

  void upload(Path... files) throws Exception {
    browser.keepFileChooserClosed();
    click("Upload");
    String paths = Stream.of(files).map(Path::toString).collect(Collectors.joining("\n"));
    browser.type("(//input[@type='file'])[last()]", paths);
  }

  /** Clicks a link or button of a message. */
  void clickInToast(String name) throws Exception {
    browser.click("//div[@class='toasts']" + control(name));
  }

  String text() throws Exception {
    return browser.evaluate("document.body.innerText").asText();
  }

  String focused() throws Exception {
    return browser.evaluate("document.activeElement.innerText").asText().strip();
  }

  void awaitText(String text) throws Exception {
    await(text, () -> text().contains(text));
  }

  void awaitTrue(String expression) throws Exception {
    await(expression, () -> browser.evaluate("Boolean(" + expression + ")").asBoolean());
  }

  private void await(String expected, TestCluster.Condition condition) throws Exception {
    try {
      TestCluster.await(WAIT_MAX, condition);
    } catch (AssertionError e) {
      throw new AssertionError("expected '" + expected + "', but the page shows:\n" + text(), e);
    }
  }

  /** Saves the page in light and in dark. */
  void screenshot(String name) throws Exception {
    settle();
    for (String scheme : List.of("dark", "light")) {
      browser.prefer(scheme);
      browser.screenshot(SCREENSHOTS.resolve(name + "-" + scheme + ".png"));
    }
  }
}
