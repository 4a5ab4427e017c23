package io.sandstore.experiment;

import java.util.Map;

/**
 * The profile that the nodes of a run start with.
 *
 * @param profile its name or file
 * @param imageOf the profile whose image runs it on Kubernetes
 * @param required settings that a deployment must not override
 */
record NodeProfile(String profile, String imageOf, Map<String, String> required) {}
