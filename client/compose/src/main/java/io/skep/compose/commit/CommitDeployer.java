package io.skep.compose.commit;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.common.text.ControlCharacters;
import io.skep.compose.deploy.DeployFailedException;
import io.skep.compose.deploy.SafeUpdateFailedException;
import io.skep.compose.deploy.StackApi;
import io.skep.http.ApiExchange;
import io.skep.http.ApiStatusException;
import io.skep.http.JsonText;
import io.skep.http.SocketEngineConnection;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.InterruptedIOException;
import java.io.PrintStream;
import java.io.Writer;
import java.net.SocketException;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Deploys one commit: a child process of the leader's {@code skepd}, whose memory limit protects the daemon from a
 * repository's files. It reads a {@link CommitRequest} as one line of JSON, and exits when its input ends.
 *
 * <p>It prints lines of JSON without secrets: any number of {@code {"Log"}} and {@code {"Digests"}}, then
 * {@code {"Result", "Message", "Notified", "Submitted"}}. The result is one of {@link CommitDeployment.Result},
 * {@code failed}, {@code aborted} if the new version never ran, or {@code retry} if the cluster was unavailable or
 * busy. The result {@code waiting} has {@code "Messages"} about the data that the commit would leave behind, and the
 * access that it would widen.
 */
public final class CommitDeployer {
    private static final int TEXT_LENGTH_MAX = 2000;
    private static final Set<Integer> TRANSIENT_STATUSES = Set.of(409, 502, 503, 504);

    private final PrintStream out;
    private final SecretRedactor redactor = new SecretRedactor();

    private CommitDeployer(PrintStream out) {
        this.out = out;
    }

    public static void main(String[] arguments) throws IOException, InterruptedException {
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
        String line = input.readLine();
        if (line != null) {
            Thread.ofPlatform().daemon().start(() -> haltAtEnd(input));
            new CommitDeployer(new PrintStream(System.out, true, UTF_8)).deploy(line);
        }
    }

    private static void haltAtEnd(BufferedReader input) {
        try {
            input.transferTo(Writer.nullWriter());
        } catch (IOException _) {
            // The daemon is gone in this case too.
        }
        Runtime.getRuntime().halt(1);
    }

    private void deploy(String line) throws InterruptedException {
        try {
            CommitRequest request = CommitRequest.parse(line);
            try (StackApi api = new StackApi(() -> SocketEngineConnection.open(request.socket()))) {
                CommitDeployment.Result result =
                        new CommitDeployment(api, request, redactor, this::log, this::report).run();
                finish(result.name().toLowerCase(Locale.ROOT), "");
            }
        } catch (AwaitsOwnerException e) {
            List<String> messages =
                    String.valueOf(e.getMessage()).lines().map(this::printable).toList();
            List<String> sources = e.sources().stream().map(this::printable).toList();
            out.println(JsonText.compact(Map.of(
                    "Result", "waiting", "Messages", messages, "Sources", sources, "WidensAccess", e.widensAccess())));
        } catch (AbortedException e) {
            finishUpdate("aborted", String.valueOf(e.getMessage()), false);
        } catch (SafeUpdateFailedException e) {
            e.log().forEach(each -> log(e.failedService() + " | " + each));
            finishUpdate(e.isAborted() ? "aborted" : "failed", String.valueOf(e.getMessage()), !e.isAborted());
        } catch (DeployFailedException e) {
            finishUpdate("failed", e.getMessage() + explain(e.causes()), false);
        } catch (IOException e) {
            String action = e instanceof SocketException ? "failed to connect to the daemon: " : "";
            finish(isTransient(e) ? "retry" : "failed", action + e.getMessage());
        } catch (RuntimeException e) {
            finish("failed", "internal error: " + e);
        }
    }

    /** Logs the output of the failed tasks, and returns their statuses. */
    private String explain(List<DeployFailedException.Failure> failures) {
        StringBuilder statuses = new StringBuilder();
        for (DeployFailedException.Failure failure : failures) {
            statuses.append(". ").append(failure.service()).append(": ").append(failure.status());
            failure.log().forEach(line -> log(failure.task() + " | " + line));
        }
        return statuses.toString();
    }

    private static boolean isTransient(@Nullable Throwable failure) {
        return switch (failure) {
            case null -> false;
            case ApiStatusException e -> TRANSIENT_STATUSES.contains(e.status());
            case ApiExchange.UnreachableException _, SocketException _, InterruptedIOException _ -> true;
            default -> isTransient(failure.getCause());
        };
    }

    private void log(String text) {
        text.lines().forEach(line -> out.println(JsonText.compact(Map.of("Log", printable(line)))));
    }

    private void report(List<String> digests) {
        out.println(JsonText.compact(Map.of("Digests", digests)));
    }

    private void finish(String result, String message) {
        out.println(JsonText.compact(Map.of("Result", result, "Message", printable(message.replace("\n", "; ")))));
    }

    private void finishUpdate(String result, String message, boolean notified) {
        String text = printable(message.replace("\n", "; "));
        out.println(
                JsonText.compact(Map.of("Result", result, "Message", text, "Notified", notified, "Submitted", true)));
    }

    private String printable(String text) {
        String clean = ControlCharacters.escape(redactor.redact(text).replace('\t', ' '));
        return clean.codePointCount(0, clean.length()) <= TEXT_LENGTH_MAX
                ? clean
                : clean.substring(0, clean.offsetByCodePoints(0, TEXT_LENGTH_MAX - 3)) + "...";
    }
}
