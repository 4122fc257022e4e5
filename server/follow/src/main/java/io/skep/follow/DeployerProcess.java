package io.skep.follow;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.common.ChildJvm;
import io.skep.common.json.JsonView;
import io.skep.http.JsonText;
import io.skep.linux.MemoryTurns;
import io.skep.linux.OomScores;
import io.skep.wire.FollowReport;
import java.io.BufferedReader;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeoutException;

/**
 * Deploys a checkout in a child process, which has the client's code. The request, with its secrets, is one line of
 * JSON on its input; it responds with log lines and a result, and exits when its input ends.
 */
final class DeployerProcess {
    private static final String MAIN_CLASS = "io.skep.compose.commit.CommitDeployer";
    private static final int HEAP_MEGABYTES = 256;
    private static final int LOG_CHARACTERS_MAX = 16_000;
    private static final Duration TIMEOUT = Duration.ofHours(2);

    /** Exit statuses above this one mean a signal, as when the host shuts down. */
    private static final int SIGNALLED = 128;

    /**
     * The result of one run.
     *
     * @param temporary whether it failed for a reason other than the commit
     */
    record Outcome(FollowReport.Finished result, boolean temporary) {}

    private final Deque<String> log = new ArrayDeque<>();
    private int logCharacters;
    private List<String> digests = List.of();

    Outcome run(Map<String, Object> request) throws IOException, InterruptedException {
        try (var _ = MemoryTurns.HOST.take(TIMEOUT)) {
            return runNow(request);
        }
    }

    private Outcome runNow(Map<String, Object> request) throws IOException, InterruptedException {
        ProcessBuilder builder =
                ChildJvm.builder(MAIN_CLASS, HEAP_MEGABYTES).redirectError(ProcessBuilder.Redirect.DISCARD);
        builder.environment().clear();
        builder.environment().put("LC_ALL", "C.UTF-8");
        Process child = OomScores.startExpendable(builder);
        try {
            return ChildJvm.exchange("git-deploy-pipe", TIMEOUT, () -> exchange(child, request));
        } catch (IOException e) {
            return new Outcome(result("failed to run the deployment: " + e.getMessage(), false), true);
        } catch (TimeoutException _) {
            return new Outcome(
                    result("the deployment exceeded the limit of " + TIMEOUT.toHours() + " hours", false), false);
        } finally {
            ChildJvm.kill(child);
        }
    }

    private Outcome exchange(Process child, Map<String, Object> request) throws IOException, InterruptedException {
        child.getOutputStream().write((JsonText.compact(request) + "\n").getBytes(UTF_8));
        child.getOutputStream().flush();
        BufferedReader output = child.inputReader(UTF_8);
        for (String line = output.readLine(); line != null; line = output.readLine()) {
            JsonView message = JsonView.read(line.getBytes(UTF_8));
            if (message.has("Digests")) {
                setDigests(message.strings("Digests"));
                continue;
            }
            switch (message.text("Result")) {
                case "" -> append(message.text("Log"));
                case "deployed", "unchanged" -> {
                    return new Outcome(result("", false), false);
                }
                case "repeated" -> {
                    return new Outcome(
                            result("", false).toBuilder().setRepeated(true).build(), false);
                }
                case "waiting" -> {
                    return new Outcome(
                            result(String.join("\n", message.strings("Messages")), false).toBuilder()
                                    .setAwaitsOwner(true)
                                    .setWidensAccess(message.flag("WidensAccess"))
                                    .addAllLeftSources(message.strings("Sources"))
                                    .build(),
                            false);
                }
                default -> {
                    String cause = message.text("Message");
                    return new Outcome(
                            result(cause.isEmpty() ? "the deployment failed" : cause, message.flag("Notified"))
                                    .toBuilder()
                                    .setSubmitted(message.flag("Submitted"))
                                    .setAborted(message.text("Result").equals("aborted"))
                                    .build(),
                            message.text("Result").equals("retry"));
                }
            }
        }
        int status = child.waitFor();
        return new Outcome(
                result(
                        "the deployment's process exited with status " + status + "; it may have exceeded its "
                                + HEAP_MEGABYTES + " MiB of memory",
                        false),
                status > SIGNALLED);
    }

    private synchronized void append(String line) {
        log.add(line);
        logCharacters += line.length() + 1;
        while (logCharacters > LOG_CHARACTERS_MAX) {
            logCharacters -= log.remove().length() + 1;
        }
    }

    private synchronized void setDigests(List<String> values) {
        digests = values;
    }

    private synchronized FollowReport.Finished result(String error, boolean notified) {
        return FollowReport.Finished.newBuilder()
                .setError(error)
                .setNotified(notified)
                .addAllDigests(digests)
                .setLog(String.join("\n", log))
                .build();
    }
}
