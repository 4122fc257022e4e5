package io.skep.provision.recover;

import java.util.List;

/**
 * What a recovery is about to do, for the user.
 *
 * @param heading the lines before the table
 * @param table the header and the rows; empty if there is no row
 * @param notes the lines after the table
 */
public record RecoverySummary(List<String> heading, List<List<String>> table, List<String> notes) {}
