package io.skep.cli.compose;

import io.skep.apitypes.service.ServiceRoutes;
import io.skep.cli.logs.ComposeLogs;
import io.skep.cli.logs.LogsOptions;
import io.skep.cli.service.ServiceResolver;
import io.skep.cli.service.ServiceTarget;
import io.skep.common.Signals;
import io.skep.common.container.ComposeNames;
import io.skep.common.json.JsonView;
import io.skep.compose.deploy.ComposeDeployer;
import io.skep.compose.deploy.DeployedService;
import io.skep.compose.deploy.ServiceSelection;
import io.skep.compose.deploy.SpecEdits;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.spec.StackModel;
import io.skep.http.PollLoop;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * {@code skep compose up} in the foreground: prints the logs until the containers have exited, or a signal stops them.
 */
final class AttachedUp {
    private static final int INTERRUPTED = 130;
    private static final PollLoop POLL = PollLoop.every(Duration.ofMillis(250));

    private final ComposeSession session;
    private final AttachOptions options;
    private final String stack;
    private final ProjectLifecycle lifecycle;
    private final Thread command = Thread.currentThread();

    /** The named services, or all. Their dependencies neither end the command nor stop with it. */
    private final Set<String> own = new HashSet<>();

    private final Set<String> shown = new HashSet<>();

    /** A task that is stopped while it waits for a restart has no exit code. */
    private final Set<String> runningTasks = new HashSet<>();

    /** Those that have ended by themselves during this command. */
    private final Set<String> exitedTasks = new HashSet<>();

    private final Set<String> endedTasks = new HashSet<>();
    private final Map<String, Integer> exitCodes = new HashMap<>();
    private String exitCodeFrom = "";
    private @Nullable Integer abortCode;
    private boolean wasIdle;
    private boolean stopping;
    private volatile boolean finished;

    AttachedUp(
            ComposeSession session,
            AttachOptions options,
            StackModel model,
            List<String> named,
            @Nullable Integer stopSeconds) {
        this.session = session;
        this.options = options;
        this.stack = model.name();
        this.lifecycle = new ProjectLifecycle(session, stopSeconds);
        for (StackModel.Service service : model.services()) {
            String key = ServiceSelection.key(service);
            boolean isNamed = named.isEmpty() || named.contains(key);
            if (key.equals(options.exitCodeFrom)) {
                exitCodeFrom = service.name();
            }
            if (isNamed || key.equals(options.exitCodeFrom)) {
                own.add(service.name());
            }
            if (options.showsLogs(service, isNamed)) {
                shown.add(service.name());
            }
        }
    }

    /** Returns the exit code. */
    int run(ComposeDeployer deployer, List<String> rerun) throws IOException, InterruptedException {
        session.api().list("tasks", stack).stream()
                .filter(DeployedService::hasEnded)
                .forEach(task -> endedTasks.add(task.text("ID")));
        Instant since = deployer.since();
        Thread logs = Thread.ofPlatform().name("attached").daemon().unstarted(() -> printLogs(since));
        List<Signals.Registration> handlers = Stream.of("INT", "TERM")
                .map(name -> Signals.handle(name, this::onSignal))
                .toList();
        try {
            try {
                deployer.submit(rerun);
                logs.start();
                deployer.await(false);
                PollLoop.OutageLimit outage = session.terminal().outageLimit("the project");
                POLL.until(_ -> outage.attempt(this::hasEnded).filter(ended -> ended));
            } catch (IOException | InterruptedException e) {
                if (!beginStopping()) {
                    throw e;
                }
            }
            return end(deployer, beginStopping());
        } finally {
            handlers.forEach(Signals.Registration::close);
            finished = true;
            logs.join();
        }
    }

    private int end(ComposeDeployer deployer, boolean signalled) throws IOException, InterruptedException {
        if (!signalled && abortCode == null) {
            return 0;
        }
        session.progress(
                signalled
                        ? "Stopping; press Ctrl-C again to kill the containers"
                        : "Stopping, because a container has exited");
        deployer.cancel();
        lifecycle.stop(targets(session.api(), own));
        DeployedService.list(session.api(), stack).forEach(this::reportExits);
        return signalled ? INTERRUPTED : exitCodes.getOrDefault(exitCodeFrom, Objects.requireNonNull(abortCode));
    }

    /** Returns whether a signal has arrived. Any later one kills the containers, and no longer interrupts. */
    private synchronized boolean beginStopping() {
        boolean signalled = stopping;
        stopping = true;
        Thread.interrupted();
        return signalled;
    }

    private synchronized void onSignal() {
        if (!stopping) {
            stopping = true;
            command.interrupt();
            return;
        }
        try (StackApi api = new StackApi(session.daemon()::connect)) {
            for (ServiceTarget service : targets(api, own)) {
                api.call(ServiceRoutes.STOP.at(service.id()).withQuery(new ServiceRoutes.StateQuery("0")));
            }
        } catch (IOException e) {
            session.progress("WARNING: failed to kill the containers: " + e.getMessage());
        }
    }

    private void printLogs(Instant since) {
        try (StackApi api = new StackApi(session.daemon()::connect)) {
            new ComposeLogs(
                            api,
                            session.rawTerminal(),
                            new ServiceResolver(api, stack),
                            targets(api, shown),
                            LogsOptions.following(since, !options.noPrefix, options.timestamps),
                            session.usesColors() && !options.noColor)
                    .followUntil(() -> finished);
        } catch (IOException | InterruptedException e) {
            session.progress("WARNING: " + e.getMessage());
        }
    }

    private boolean hasEnded() throws IOException {
        Map<String, DeployedService> services = DeployedService.list(session.api(), stack);
        services.forEach(this::reportExits);
        services.keySet().retainAll(own);
        for (Map.Entry<String, DeployedService> service : services.entrySet()) {
            stopUnlessMeantToRestart(service.getKey(), service.getValue());
        }
        // A task's replacement appears a moment after its end.
        boolean idle = services.values().stream().allMatch(AttachedUp::isIdle);
        boolean ended = abortCode != null || (idle && wasIdle);
        wasIdle = idle;
        return ended;
    }

    /** A cluster also restarts a failed container that has no restart policy, so the command would never end. */
    private void stopUnlessMeantToRestart(String name, DeployedService service) throws IOException {
        long replicas = Math.max(1, service.spec().number("Mode", "Replicated", "Replicas"));
        if (!service.spec().has(SpecEdits.TASK, "RestartPolicy")
                && !service.service().flag("Stopped")
                && !isIdle(service)
                && service.tasks().stream()
                        .noneMatch(task -> DeployedService.state(task).matches("starting|running"))
                && service.tasks().stream()
                                .filter(task -> exitedTasks.contains(task.text("ID")))
                                .count()
                        >= replicas) {
            session.api().call(ServiceRoutes.STOP.at(name));
        }
    }

    private static boolean isIdle(DeployedService service) {
        return service.tasks().stream().allMatch(DeployedService::hasEnded);
    }

    private void reportExits(String name, DeployedService service) {
        for (JsonView task : service.tasks()) {
            String id = task.text("ID");
            JsonView container = task.at("Status", "ContainerStatus");
            if (DeployedService.state(task).equals("running") || container.number("PID") != 0) {
                runningTasks.add(id);
            }
            boolean byItself = DeployedService.state(task).matches("complete|failed");
            if (!DeployedService.hasEnded(task)
                    || !endedTasks.add(id)
                    || !service.upToDate().contains(id)
                    || task.text("DesiredState").equals("remove")
                    || !(byItself || runningTasks.contains(id))) {
                continue;
            }
            int code = (int) container.number("ExitCode");
            exitCodes.putIfAbsent(name, code);
            if (byItself) {
                exitedTasks.add(id);
            }
            if (shown.contains(name)) {
                session.terminal()
                        .out()
                        .println(ComposeNames.logPrefix(service.spec(), task.number("Slot")) + " exited with code "
                                + code);
            }
            if (abortCode == null && own.contains(name) && options.abortsOn(code)) {
                abortCode = code;
            }
        }
    }

    private List<ServiceTarget> targets(StackApi api, Set<String> names) throws IOException {
        return api.list("services", stack).stream()
                .map(service -> new ServiceTarget(service, null))
                .filter(service -> names.contains(service.name()))
                .toList();
    }
}
