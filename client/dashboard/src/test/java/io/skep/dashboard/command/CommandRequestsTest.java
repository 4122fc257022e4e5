package io.skep.dashboard.command;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonView;
import io.skep.http.JsonText;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class CommandRequestsTest {
    private final List<String> executed = new CopyOnWriteArrayList<>();
    private ScriptedInterpreter script = ScriptedInterpreter.ECHO;
    private final CommandRequests requests = new CommandRequests((ScriptedInterpreter) (arguments, user, out, err) -> {
        executed.add(String.join(" ", arguments));
        return script.run(arguments, user, out, err);
    });

    @Test
    void rejectsWhatWouldUseThisHost() throws InterruptedException {
        for (String line : List.of(
                "stack deploy shop",
                "volume export data here",
                "--context other stop web",
                "stop web --context other",
                "stop web -cother",
                "stop web --file=compose.yaml",
                "stop @arguments",
                "stop -p @arguments",
                "stop -p --context",
                "stop -p",
                "stop -p= web",
                "stop -- web",
                "stack rollback --data",
                "service update --with-registry-auth web")) {
            assertThat(preview("start web", line).strings("Errors")).as(line).hasSize(1);
        }
        assertThat(executed).isEmpty();
    }

    @Test
    void describesOnlyTheHintsThatNeedNoTerminal() throws InterruptedException {
        List<String> hints = List.of(
                "skep stack protect --dry-run shop",
                "skep node demote 'my pi'\nskep node rm 'my pi'",
                "skep service update --limit-memory SIZE web",
                "skep stack rollback service:web --data",
                "skep stack sync shop",
                "skep why web",
                "reboot\nskep start web",
                "skep stop web && true",
                "skep stop $NAME",
                "skep stop 'web",
                "");

        assertThat(send("fixes", Map.of("Hints", hints)).list("Fixes"))
                .map(fix -> fix.text("Label") + " " + fix.at("Commands").value() + " " + fix.text("Permission") + " "
                        + fix.flag("LosesData"))
                .containsExactly(
                        "Protect [[stack, protect, shop]] system ls false",
                        "Remove [[node, demote, my pi], [node, rm, my pi]] system ls true",
                        "Update [[service, update, --limit-memory, SIZE, web]] service update web false",
                        "Roll back [[stack, rollback, service:web, --data]] service update web true",
                        "Sync [[stack, sync, shop]] stack deploy shop false");
    }

    @Test
    void previewNamesTheLostDataAndRunsOnlyDryRuns() throws InterruptedException {
        assertThat(preview("stop web", "volume rm photos --node elm", "node rebalance --cancel")
                        .strings("Losses"))
                .containsExactly("The data of photos on elm is deleted for good.");
        assertThat(executed).containsExactly("stop web --dry-run");
    }

    @Test
    void runsOnlyTheConfirmedPlan() throws InterruptedException {
        String line = "stack rollback shop --data";
        Map<String, ?> confirmed =
                Map.of("Commands", commands(line), "Fingerprint", preview(line).text("Fingerprint"));
        script = (_, _, out, _) -> {
            out.println("Would return to another deployment");
            return 0;
        };
        assertThat(send("run", confirmed).strings("Errors").getFirst()).contains("the plan has changed");
        assertThat(executed).doesNotContain(line);

        script = ScriptedInterpreter.ECHO;
        assertThat(send("run", confirmed).strings("Errors")).isEmpty();
        assertThat(executed).endsWith(line);
    }

    @Test
    void stopsAtTheFirstFailure() throws InterruptedException {
        script = (_, _, _, err) -> {
            err.println("skep: it is the last manager");
            return 1;
        };
        assertThat(run(List.of(), "node demote oak", "node rm oak").strings("Errors"))
                .containsExactly("it is the last manager");
        assertThat(executed).containsExactly("node demote oak");
    }

    @Test
    void widensAccessOnlyAsAccepted() throws InterruptedException {
        script = (_, user, _, _) -> {
            try {
                return user.consent().accepts(List.of("wiki is public")) ? 0 : 1;
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        };
        assertThat(run(List.of("blog is public"), "proxy up").strings("Widenings"))
                .containsExactly("wiki is public");
        assertThat(run(List.of("wiki is public"), "proxy up").strings("Errors")).isEmpty();
    }

    @Test
    void limitsConcurrentCommands() throws InterruptedException {
        Semaphore started = new Semaphore(0);
        Semaphore mayEnd = new Semaphore(0);
        script = (_, _, _, _) -> {
            started.release();
            mayEnd.acquireUninterruptibly();
            return 0;
        };
        try (ExecutorService browsers = Executors.newVirtualThreadPerTaskExecutor()) {
            for (int i = 0; i < CommandRequests.CONCURRENT_MAX; i++) {
                var _ = browsers.submit(() -> preview("stop web"));
            }
            started.acquire(CommandRequests.CONCURRENT_MAX);
            List<String> errors = preview("proxy up").strings("Errors");
            mayEnd.release(CommandRequests.CONCURRENT_MAX);
            assertThat(errors).singleElement().asString().contains("already running");
        }
        assertThat(preview("proxy up").strings("Errors")).isEmpty();
    }

    private static List<List<String>> commands(String... lines) {
        return Stream.of(lines).map(line -> List.of(line.split(" ", -1))).toList();
    }

    private JsonView preview(String... lines) throws InterruptedException {
        return send("preview", Map.of("Commands", commands(lines)));
    }

    private JsonView run(List<String> widenings, String... lines) throws InterruptedException {
        return send(
                "run",
                Map.of(
                        "Commands",
                        commands(lines),
                        "Fingerprint",
                        preview(lines).text("Fingerprint"),
                        "Widenings",
                        widenings));
    }

    private JsonView send(String operation, Map<String, ?> request) throws InterruptedException {
        List<Map<String, ?>> events = new CopyOnWriteArrayList<>();
        requests.handle(
                operation,
                JsonText.compact(request).getBytes(UTF_8),
                () -> {
                    throw new IOException("no daemon");
                },
                events::add);
        return new JsonView(events.getLast());
    }
}
