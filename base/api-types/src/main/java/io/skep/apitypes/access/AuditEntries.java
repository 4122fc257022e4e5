package io.skep.apitypes.access;

import io.skep.apitypes.json.JsonName;
import java.util.List;

/**
 * The end of a node's audit log.
 *
 * @param entries oldest first, including denied requests
 */
public record AuditEntries(List<Entry> entries) {
    /**
     * An audited request.
     *
     * @param time when it was logged, in RFC 3339 format
     * @param user the caller's name; empty on the Unix socket
     * @param groups the caller's groups
     * @param from the caller's address, or {@code socket}
     * @param action the method and the route
     * @param object the target's name, or a description of the change
     * @param status the response's HTTP status
     */
    public record Entry(
            @JsonName("time") String time,
            @JsonName("user") String user,
            @JsonName("groups") List<String> groups,
            @JsonName("from") String from,
            @JsonName("action") String action,
            @JsonName("object") String object,
            @JsonName("status") int status) {}

    /**
     * A selection of entries.
     *
     * @param tail 1 to 10,000 entries; the default is 100
     * @param user only this user's entries
     */
    public record Query(String tail, String user) {}
}
