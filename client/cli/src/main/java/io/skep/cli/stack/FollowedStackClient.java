package io.skep.cli.stack;

import io.skep.cli.command.CommandContext;
import io.skep.common.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.PollLoop;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** The requests for one followed stack. */
record FollowedStackClient(ApiClient api, String name) {
    static final String PATH = "/skep/followed-stacks";

    private static final int SHORT_COMMIT_LENGTH = 7;

    String path() {
        return PATH + "/" + ApiRequest.encode(name);
    }

    static String abbreviate(String commit) {
        return commit.isEmpty() ? "-" : commit.substring(0, Math.min(commit.length(), SHORT_COMMIT_LENGTH));
    }

    void sync(boolean force) throws IOException {
        api.download(ApiRequest.of("POST", path() + "/sync?force=" + force));
    }

    /** Returns the number of the last deployment that has finished, or zero. */
    long lastFinished() throws IOException {
        return api.find(path()).list("Deployments").stream()
                .filter(deployment -> !deployment.text("FinishedAt").isEmpty())
                .mapToLong(deployment -> deployment.number("Number"))
                .max()
                .orElse(0);
    }

    /**
     * Waits for the requested poll and its deployment, which the cluster limits in time, and prints the logs of
     * deployments after {@code known}.
     *
     * @throws IOException unless the branch's commit is deployed
     */
    void await(CommandContext terminal, long known) throws IOException, InterruptedException {
        PollLoop.OutageLimit outage = terminal.outageLimit("the deployment");
        Set<Long> announced = new HashSet<>();
        JsonView stack = PollLoop.backingOff(Duration.ofMillis(100), 5).until(_ -> {
            Optional<JsonView> current = outage.attempt(() -> api.find(path()));
            for (JsonView deployment : since(current.orElse(JsonView.EMPTY), known)) {
                if (announced.add(deployment.number("Number"))) {
                    terminal.out().println("Deploying commit " + abbreviate(deployment.text("Commit")));
                    terminal.out().flush();
                }
            }
            return current.filter(each -> !Set.of("checking", "deploying").contains(each.text("State")));
        });
        since(stack, known).forEach(deployment -> deployment.text("Log").lines().forEach(terminal.out()::println));
        String error = stack.text("Error");
        switch (stack.text("State")) {
            case "deployed" ->
                terminal.out()
                        .println("Stack " + name + " is at commit " + abbreviate(stack.text("AppliedCommit")) + ".");
            case "failed" ->
                throw new IOException("failed to deploy commit " + abbreviate(stack.text("HeadCommit")) + ": " + error
                        + "; push a fix, or retry with: skep stack sync --force " + name);
            case "waiting" ->
                throw new IOException("commit " + abbreviate(stack.text("HeadCommit"))
                        + " waits, because it would leave data behind:\n" + error
                        + "\nTo deploy it without that data, run: skep stack sync --force " + name);
            case "unreachable" ->
                throw new IOException("failed to read repository " + stack.text("URL") + ": " + error
                        + "; the cluster keeps trying, and skep stack follow changes the settings");
            case "" -> throw new IOException("stack " + name + " no longer follows a repository");
            default -> throw new IOException("stack " + name + " is " + stack.text("State") + ": " + error);
        }
    }

    private static List<JsonView> since(JsonView stack, long known) {
        return stack.list("Deployments").reversed().stream()
                .filter(deployment -> deployment.number("Number") > known)
                .toList();
    }
}
