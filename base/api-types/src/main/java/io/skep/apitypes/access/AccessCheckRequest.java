package io.skep.apitypes.access;

import java.util.List;

/**
 * A user and a docker command.
 *
 * @param name the common name of the user's certificate
 * @param groups the groups in that certificate
 * @param words the command's arguments, such as {@code ["service", "rm", "shop_web"]}
 */
public record AccessCheckRequest(String name, List<String> groups, List<String> words) {}
