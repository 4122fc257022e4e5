package io.skep.provision.apply;

import io.skep.http.ApiClient;
import io.skep.http.PendingSettings;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;

/** Sets the floating address of a cluster file, and waits until a manager holds it. */
final class FloatingAddressSetup {
    static final String PATH = "/skep/address";

    private static final int FEATURE_LEVEL = 5;

    private final ApiClient manager;
    private final ProvisionProgress progress;
    private final Duration timeout;

    FloatingAddressSetup(ApiClient manager, ProvisionProgress progress, Duration timeout) {
        this.manager = manager;
        this.progress = progress;
        this.timeout = timeout;
    }

    void apply(String address) throws IOException {
        progress.status("cluster", "setting the floating address");
        // A node reports its new feature level a moment after its restart.
        HostTasks.await(
                timeout,
                () -> manager.find("/skep/features").number("Level") >= FEATURE_LEVEL
                        ? ""
                        : "a manager is too old for floating-address; upgrade it with a newer package");
        manager.post(PATH, Map.of("Address", address));
        PendingSettings.await(manager, "address")
                .forEach(warning -> progress.note("warning: floating address: " + warning));
        HostTasks.await(
                timeout,
                () -> manager.get(PATH).text("Holder").isEmpty()
                        ? "no manager holds the floating address; see skep address status"
                        : "");
        progress.status("cluster", "has the floating address " + address);
    }
}
