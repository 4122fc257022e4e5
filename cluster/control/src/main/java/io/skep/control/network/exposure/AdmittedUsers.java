package io.skep.control.network.exposure;

import io.skep.wire.RouteLogin;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The clients from one place that get through.
 *
 * @param names sorted; empty unless the level is {@code NAMED}
 */
public record AdmittedUsers(Level level, List<String> names) {
    /** Each level includes the earlier ones. */
    public enum Level {
        NOBODY,
        NAMED,
        ALL_USERS,
        ANYONE
    }

    static final AdmittedUsers NOBODY = new AdmittedUsers(Level.NOBODY, List.of());
    static final AdmittedUsers ALL_USERS = new AdmittedUsers(Level.ALL_USERS, List.of());
    static final AdmittedUsers ANYONE = new AdmittedUsers(Level.ANYONE, List.of());

    static AdmittedUsers of(RouteLogin login) {
        return login.getUsersCount() == 0 ? ALL_USERS : named(login.getUsersList().stream());
    }

    private static AdmittedUsers named(Stream<String> users) {
        List<String> names = users.distinct().sorted().toList();
        return names.isEmpty() ? NOBODY : new AdmittedUsers(Level.NAMED, names);
    }

    boolean admits(@Nullable String user) {
        return level == Level.ANYONE || (user != null && (level == Level.ALL_USERS || names.contains(user)));
    }

    boolean includes(AdmittedUsers other) {
        return level == other.level ? names.containsAll(other.names) : level.compareTo(other.level) > 0;
    }

    AdmittedUsers union(AdmittedUsers other) {
        if (includes(other)) {
            return this;
        }
        return other.includes(this) ? other : named(Stream.concat(names.stream(), other.names.stream()));
    }

    AdmittedUsers intersection(AdmittedUsers other) {
        if (includes(other)) {
            return other;
        }
        return other.includes(this) ? this : named(names.stream().filter(other.names::contains));
    }

    String text() {
        return switch (level) {
            case NOBODY -> "nobody";
            case NAMED -> (names.size() == 1 ? "user " : "users ") + String.join(", ", names);
            case ALL_USERS -> "all users";
            case ANYONE -> "anyone";
        };
    }
}
