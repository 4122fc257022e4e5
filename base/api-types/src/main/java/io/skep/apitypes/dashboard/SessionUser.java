package io.skep.apitypes.dashboard;

import java.util.List;

/**
 * A session's user.
 *
 * @param user the name
 * @param guest whether the user has access to apps only
 * @param apps the URLs of the apps that admit the user
 */
public record SessionUser(String user, boolean guest, List<String> apps) {}
