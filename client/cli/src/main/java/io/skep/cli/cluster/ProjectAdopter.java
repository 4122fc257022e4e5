package io.skep.cli.cluster;

import io.skep.apitypes.json.JsonDecoder;
import io.skep.apitypes.json.JsonEncoder;
import io.skep.cli.command.CommandContext;
import io.skep.common.adopt.AdoptionRequest;
import io.skep.common.adopt.AdoptionStage;
import io.skep.common.adopt.MovedVolume;
import io.skep.common.image.UpdatedImages;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.compose.adopt.AdoptedImages;
import io.skep.compose.adopt.AdoptedStack;
import io.skep.compose.adopt.ProjectAdoptionPlan;
import io.skep.compose.adopt.StackAdoption;
import io.skep.compose.deploy.DeployFailedException;
import io.skep.compose.deploy.DockerLogins;
import io.skep.compose.deploy.StackApi;
import io.skep.http.ApiClient;
import io.skep.http.DockerSnapshot;
import io.skep.provision.adopt.WorkloadAdopter;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/** Carries the Compose projects of a host over as stacks. */
final class ProjectAdopter implements WorkloadAdopter {
    private static final Duration SCRIPT_TIMEOUT = Duration.ofMinutes(2);
    private static final String STACKS = "Stacks";

    /** Each stack has its own connection, and sshd allows ten sessions by default. */
    private static final int PARALLEL_STACKS_MAX = 4;

    private final CommandContext terminal;
    private final boolean withinNode;

    @FunctionalInterface
    private interface Step {
        void run(StackAdoption stack) throws IOException, InterruptedException;
    }

    ProjectAdopter(CommandContext terminal) {
        this(terminal, false);
    }

    private ProjectAdopter(CommandContext terminal, boolean withinNode) {
        this.terminal = terminal;
        this.withinNode = withinNode;
    }

    /** Returns an adopter for projects that already run on Skep's engine. */
    static ProjectAdopter withinNode(CommandContext terminal) {
        return new ProjectAdopter(terminal, true);
    }

    @Override
    public String name() {
        return "projects";
    }

    @Override
    public Plan plan(Source source) throws IOException {
        ApiClient manager = source.manager();
        ProjectAdoptionPlan plan;
        try (StackApi api = manager == null ? null : new StackApi(manager::connect)) {
            plan = ProjectAdoptionPlan.of(
                    source.docker(), (script, variables) -> source.shell().run(script, variables, SCRIPT_TIMEOUT), api);
        }
        List<MovedVolume> renamed = plan.stacks().stream()
                .flatMap(stack -> stack.anonymousVolumes().entrySet().stream())
                .map(names -> new MovedVolume(
                        names.getKey(), names.getValue(), Map.of(SkepLabel.VOLUME_ANONYMOUS.key(), "kept")))
                .toList();
        Map<String, Object> saved = new LinkedHashMap<>();
        saved.put(STACKS, plan.stacks().stream().map(JsonEncoder::object).toList());
        saved.put("Request", new AdoptionRequest(List.of(), renamed, Map.of(), false).json());
        if (manager == null) {
            saved.put("StackCheck", JsonEncoder.object(plan.check()));
        }
        return new Plan(plan.findings(), saved);
    }

    @Override
    public void start(Target target, JsonView saved) throws IOException {
        forEachStack(target, saved, StackAdoption::deploy);
    }

    @Override
    public void finish(Target target, JsonView saved) throws IOException {
        forEachStack(target, saved, StackAdoption::finish);
    }

    private void forEachStack(Target target, JsonView saved, Step step) throws IOException {
        StackAdoption.Site site = new StackAdoption.Site(
                target.nodeId(),
                target.engine(),
                new AdoptedImages(target.engine(), withinNode ? Map.of() : copiedImages(target)),
                image -> withinNode
                        ? ownLogin(target, image)
                        : target.logins().getOrDefault(DockerLogins.server(UpdatedImages.registry(image)), ""),
                target.timeout(),
                terminal.clock());
        Map<String, Future<?>> runs = new LinkedHashMap<>();
        try (ExecutorService executor = Executors.newFixedThreadPool(
                PARALLEL_STACKS_MAX, Thread.ofVirtual().factory())) {
            for (AdoptedStack stack : stacks(saved)) {
                runs.put(stack.name(), executor.submit(() -> {
                    try (StackApi api = new StackApi(target.manager()::connect)) {
                        step.run(new StackAdoption(api, stack, site, line -> report(target, line)));
                    }
                    return stack;
                }));
            }
        }
        if (Thread.currentThread().isInterrupted()) {
            throw new InterruptedIOException("starting the projects was interrupted");
        }
        for (Map.Entry<String, Future<?>> run : runs.entrySet()) {
            if (run.getValue().state() == Future.State.FAILED) {
                Throwable cause = run.getValue().exceptionNow();
                throw new IOException(
                        "project " + run.getKey() + ": "
                                + (cause instanceof DeployFailedException failed
                                        ? failed.withCauses()
                                        : cause.getMessage()),
                        cause);
            }
        }
    }

    private static Map<String, String> copiedImages(Target target) throws IOException {
        String ids = target.shell()
                .run("cat \"$FILE\"\n", Map.of("FILE", AdoptionStage.DIRECTORY + "/images.json"), SCRIPT_TIMEOUT);
        return JsonView.read(ids.getBytes(StandardCharsets.ISO_8859_1)).texts();
    }

    /** As in {@code skep compose up}. The node has the image, so only other nodes need the login. */
    private String ownLogin(Target target, String image) {
        try {
            return new DockerLogins(terminal.environment()).headerFor(image);
        } catch (IOException e) {
            target.progress().note("warning: continuing without a login for " + image + ": " + e.getMessage());
            return "";
        }
    }

    private static void report(Target target, String line) {
        if (line.startsWith("WARNING")) {
            target.progress().note(line);
        }
    }

    @Override
    public JsonView successor(JsonView container, List<JsonView> running, JsonView saved) {
        try {
            return stacks(saved).stream()
                    .flatMap(stack -> stack.taskPrefix(container.text("Id")).stream())
                    .flatMap(prefix -> running.stream()
                            .filter(task -> task.text("Labels", "com.docker.swarm.task.name")
                                    .startsWith(prefix)))
                    .findFirst()
                    .orElse(JsonView.EMPTY);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void remove(ApiClient manager, DockerSnapshot docker, JsonView saved) throws IOException {
        try (StackApi api = new StackApi(manager::connect)) {
            for (AdoptedStack stack : stacks(saved)) {
                StackAdoption.remove(api, stack);
            }
        }
    }

    private static List<AdoptedStack> stacks(JsonView saved) throws IOException {
        return JsonDecoder.readList(AdoptedStack.class, saved.at(STACKS));
    }
}
