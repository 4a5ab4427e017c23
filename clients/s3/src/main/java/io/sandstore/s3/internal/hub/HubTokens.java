package io.sandstore.s3.internal.hub;

import io.sandstore.client.AccountBook;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.Token;
import io.sandstore.s3.internal.bucket.BucketSettings;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Finds the user of a bearer token. A result is cached for a second. Thread-safe. */
public final class HubTokens {

  /** llama.cpp sends only tokens that start with hf_ and have no other underscore. */
  private static final Pattern HUB_SPELLING = Pattern.compile("hf_sand(\\w{16})(\\w{64})");

  private static final Pattern BEARER = Pattern.compile("(?i)bearer +(\\S+) *");

  private final BucketSettings.Loader<String> users;

  HubTokens(AccountBook accounts, BucketSettings settings) {
    this.users = settings.cached(text -> lookUp(accounts, text));
  }

  /** Reads a token of a cluster in either spelling. */
  public static Optional<Token> parse(String text) {
    Matcher parts = HUB_SPELLING.matcher(text);
    return Token.parse(parts.matches() ? new Token(parts.group(1), parts.group(2)).text() : text);
  }

  String requireUser(String authorization) throws IOException {
    Matcher bearer = BEARER.matcher(authorization);
    if (!bearer.matches()) {
      throw S3Error.HUB_NO_TOKEN.with(
          "this hub needs a token: set HF_TOKEN to one from 'sandstore token add'");
    }
    return users.load(bearer.group(1));
  }

  private static String lookUp(AccountBook accounts, String text) throws IOException {
    Optional<Token> token = parse(text);
    try {
      return (token.isPresent() ? accounts.userOf(token.get()) : Optional.<String>empty())
          .orElseThrow(
              () ->
                  S3Error.HUB_WRONG_TOKEN.with(
                      "the token is invalid, expired or revoked: create one with 'sandstore token add'"));
    } catch (PosixException e) {
      throw e.errno() == Errno.EACCES
          ? S3Error.HUB_WRONG_TOKEN.with(
              "this gateway cannot verify tokens: it lacks the admin role")
          : e;
    }
  }
}
