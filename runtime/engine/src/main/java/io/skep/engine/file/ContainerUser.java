package io.skep.engine.file;

import io.skep.common.EngineException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The user of a container's processes, resolved from the image's passwd(5) and group(5) files.
 *
 * @param uid user id
 * @param gid group id
 * @param groups supplementary group ids
 * @param home the home directory, or / if there is none
 */
public record ContainerUser(long uid, long gid, List<Long> groups, String home) {
    private static final long ID_MAX = (1L << 31) - 1;

    public ContainerUser {
        groups = List.copyOf(groups);
    }

    /**
     * Resolves a user.
     *
     * @param spec {@code user} or {@code user:group}, as names or ids; empty for root
     * @param groupAdd names or ids of supplementary groups
     * @throws EngineException INVALID if a name does not exist in the image
     */
    public static ContainerUser find(String spec, List<String> groupAdd, LayeredFileReader files) {
        List<String[]> users;
        List<String[]> groups;
        try {
            users = entries(files.text("/etc/passwd"));
            groups = entries(files.text("/etc/group"));
        } catch (IOException e) {
            throw EngineException.internal(
                    "failed to read /etc/passwd or /etc/group of the image: " + e.getMessage(), e);
        }
        int colon = spec.indexOf(':');
        String userName = colon < 0 ? spec : spec.substring(0, colon);
        String groupName = colon < 0 ? "" : spec.substring(colon + 1);

        String[] user = userName.isEmpty() ? byId(users, 0) : byName(users, userName);
        Optional<Long> number = number(userName);
        if (user == null && number.isPresent()) {
            user = byId(users, number.get());
        }
        if (user == null && number.isEmpty() && !userName.isEmpty()) {
            throw EngineException.invalid("unable to find user " + userName + ": no matching entries in passwd file");
        }
        long uid = user != null ? id(user, 2) : number.orElse(0L);
        long gid = user != null ? id(user, 3) : 0;
        List<Long> additional = new ArrayList<>();
        if (groupName.isEmpty()) {
            if (user != null) {
                String login = user[0];
                for (String[] group : groups) {
                    if (group.length > 3 && List.of(group[3].split(",", -1)).contains(login)) {
                        additional.add(id(group, 2));
                    }
                }
            }
        } else {
            gid = group(groups, groupName);
        }
        for (String added : groupAdd) {
            additional.add(group(groups, added));
        }
        // Otherwise a process could drop its primary group and bypass permissions that deny that group.
        additional.add(gid);
        String home = user != null && user.length > 5 && !user[5].isEmpty() ? user[5] : "/";
        return new ContainerUser(uid, gid, List.copyOf(new TreeSet<>(additional)), home);
    }

    /** Returns the IDs of an image's users, by name. */
    public static Map<String, Long> all(LayeredFileReader files) throws IOException {
        Map<String, Long> ids = new LinkedHashMap<>();
        entries(files.text("/etc/passwd")).forEach(user -> ids.putIfAbsent(user[0], id(user, 2)));
        return ids;
    }

    private static long group(List<String[]> groups, String name) {
        String[] group = byName(groups, name);
        if (group != null) {
            return id(group, 2);
        }
        return number(name)
                .orElseThrow(() -> EngineException.invalid(
                        "unable to find group " + name + ": no matching entries in group file"));
    }

    private static List<String[]> entries(Optional<String> text) {
        List<String[]> entries = new ArrayList<>();
        for (String line : text.orElse("").split("\n", -1)) {
            String[] fields = line.strip().split(":", -1);
            if (fields.length >= 3 && number(fields[2]).isPresent() && !line.startsWith("#")) {
                entries.add(fields);
            }
        }
        return entries;
    }

    private static String @Nullable [] byName(List<String[]> entries, String name) {
        for (String[] entry : entries) {
            if (entry[0].equals(name)) {
                return entry;
            }
        }
        return null;
    }

    private static String @Nullable [] byId(List<String[]> entries, long id) {
        for (String[] entry : entries) {
            if (id(entry, 2) == id) {
                return entry;
            }
        }
        return null;
    }

    private static long id(String[] entry, int field) {
        return field < entry.length ? number(entry[field]).orElse(0L) : 0;
    }

    private static Optional<Long> number(String text) {
        if (text.isEmpty() || text.length() > 10 || !text.chars().allMatch(each -> each >= '0' && each <= '9')) {
            return Optional.empty();
        }
        long number = Long.parseLong(text);
        if (number > ID_MAX) {
            throw EngineException.invalid("uids and gids must be in range 0-" + ID_MAX);
        }
        return Optional.of(number);
    }
}
