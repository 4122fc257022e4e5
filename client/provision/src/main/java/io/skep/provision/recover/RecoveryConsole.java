package io.skep.provision.recover;

import io.skep.http.ApiClient;
import java.io.IOException;
import java.time.Instant;

/** The user's side of a recovery. Texts may quote the cluster, and are not escaped. */
public interface RecoveryConsole {
    void say(String line);

    /** Shows an item of a list. */
    void detail(String line);

    void restored(String what, String snapshot, Instant time);

    void warn(String message);

    /** Says why an app is not back. */
    void failure(String app, String reason);

    /** Returns the answer, which is empty if nobody gives one. */
    String ask(String question) throws IOException;

    /** Shows the progress of a failover, and returns when that node owns the volume. */
    void awaitFailover(ApiClient api, String volume, String node) throws IOException, InterruptedException;

    /** Returns when a project that has failed over runs on its new node. */
    void awaitProject(ApiClient api, String project, String nodeId) throws IOException;
}
