package io.skep.provision.recover;

import com.google.common.base.Splitter;
import io.skep.apitypes.user.UserRoutes;
import io.skep.backup.file.StateBackup;
import io.skep.http.ApiClient;
import io.skep.provision.apply.ClusterCertificates;
import io.skep.store.KnownUsers;
import java.io.IOException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Set;

/** The users of a saved cluster state, which knows nothing of what was revoked after it. */
public final class ReturningUsers {
    private final RecoveryConsole console;
    private final List<String> names;
    private final Instant savedAt;
    private List<String> removed = List.of();

    public ReturningUsers(RecoveryConsole console, StateBackup saved) {
        this.console = console;
        this.names = KnownUsers.names(saved.state()).stream()
                .filter(name -> !name.equals(ClusterCertificates.OWNER))
                .toList();
        this.savedAt = saved.createdAt().truncatedTo(ChronoUnit.SECONDS);
    }

    /** Adds them to the plan that the owner confirms. */
    public void announce() {
        if (!names.isEmpty()) {
            console.say("These users get the access that they had at " + savedAt
                    + ", even if you have revoked it since: " + String.join(", ", names) + ".");
        }
    }

    /** Asks which of them must not return. */
    public void ask() throws IOException {
        if (names.isEmpty()) {
            return;
        }
        removed = Splitter.onPattern("[,\\s]+")
                .omitEmptyStrings()
                .splitToList(console.ask("Users to remove again, or Enter to keep all: "));
        for (String name : removed) {
            if (!names.contains(name)) {
                throw new IOException("there is no user " + name + ", and nothing has changed; choose from "
                        + String.join(", ", names));
            }
        }
    }

    /** Comes before any app starts. */
    public void remove(ApiClient manager) throws IOException {
        for (String name : Set.copyOf(removed)) {
            try {
                manager.call(UserRoutes.REMOVE.at(name));
            } catch (IOException e) {
                throw new IOException(
                        "failed to remove user " + name + ": " + e.getMessage() + "; run \"skep user rm\" for "
                                + String.join(", ", removed) + ", and then this command again",
                        e);
            }
            console.say("Revoked " + name + ".");
        }
    }
}
