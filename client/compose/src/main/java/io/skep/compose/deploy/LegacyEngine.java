package io.skep.compose.deploy;

import io.skep.compose.deploy.StackDeployer.Submission;
import io.skep.compose.deploy.StackDeployer.Waiting;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.util.List;

/**
 * The client's part in the deployments of earlier releases: it changes the services one by one, and stores a rollback
 * record in place of the history. A record outlives an upgrade of the managers, until the stack's next deployment.
 */
public interface LegacyEngine {
    /** Carries out a plan on managers older than 0.4. */
    void deploy(StackPlan plan, Submission submission, Waiting waiting) throws IOException, InterruptedException;

    /**
     * Carries out a plain deployment that managers of 0.4 have rejected, as the client of that release does.
     *
     * @param objects already stored
     * @return false, without a change, unless the cause is its size or a role for only some services
     */
    boolean deployRejected(StackPlan plan, PlannedObjects objects, Waiting waiting, ApiStatusException rejection)
            throws IOException, InterruptedException;

    /** Returns the IDs of the configs that hold a stack's record. */
    List<String> recordIds(String stack) throws IOException;

    /** Returns whether a stack has a record with something to undo, and no later deployment. */
    boolean hasRecord(String stack) throws IOException;

    void deleteRecord(String stack) throws IOException;

    /** Undoes the last deployment by its record, and returns false if the stack is already as it was before that. */
    boolean rollBack(String stack, RegistryLogins logins, Waiting waiting) throws IOException, InterruptedException;
}
