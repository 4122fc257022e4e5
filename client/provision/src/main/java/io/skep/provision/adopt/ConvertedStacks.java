package io.skep.provision.adopt;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.json.JsonDecoder;
import io.skep.apitypes.json.JsonEncoder;
import io.skep.common.adopt.MovedVolume;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.compose.adopt.AdoptedStack;
import io.skep.compose.adopt.AdoptedStackCheck;
import io.skep.compose.adopt.ProjectAdoptionPlan;
import io.skep.compose.adopt.StackAdoption;
import io.skep.compose.deploy.DeployFailedException;
import io.skep.compose.deploy.StackApi;
import io.skep.http.ApiClient;
import io.skep.http.DockerSnapshot;
import io.skep.provision.apply.ProvisionProgress;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * What a conversion deploys, as its journal stores it. Each step can be repeated, also from another computer.
 *
 * @param stacks none if the plan has failed
 */
record ConvertedStacks(List<AdoptedStack> stacks) {
    private static final Duration SCRIPT_TIMEOUT = Duration.ofMinutes(2);
    private static final String STACKS = "Stacks";

    @FunctionalInterface
    interface Step {
        void run(StackAdoption stack) throws IOException, InterruptedException;
    }

    /** Adds all that could be rejected later to {@code findings}. Changes nothing. */
    static ConvertedStacks plan(ProjectConversion.Site site, DockerSnapshot docker, List<Finding> findings)
            throws IOException {
        ProjectAdoptionPlan plan = ProjectAdoptionPlan.of(
                docker, (script, variables) -> site.host().shell().run(script, variables, SCRIPT_TIMEOUT));
        findings.addAll(plan.findings());
        try (StackApi api = new StackApi(site.manager()::connect)) {
            findings.addAll(AdoptedStackCheck.run(docker, plan.stacks(), api));
        }
        return new ConvertedStacks(plan.stacks());
    }

    static ConvertedStacks read(JsonView json) throws IOException {
        return new ConvertedStacks(JsonDecoder.readList(AdoptedStack.class, json.at(STACKS)));
    }

    /** Contains secrets. A client of 0.6.0 that continues the conversion takes the volumes from the request. */
    Map<String, Object> json() {
        return Map.of(
                STACKS,
                stacks.stream().map(JsonEncoder::object).toList(),
                "Request",
                Map.of(
                        "Volumes",
                        renamedVolumes().stream().map(MovedVolume::json).toList()));
    }

    List<MovedVolume> renamedVolumes() {
        return stacks.stream()
                .flatMap(stack -> stack.anonymousVolumes().entrySet().stream())
                .filter(names -> !names.getKey().equals(names.getValue()))
                .map(names -> new MovedVolume(
                        names.getKey(), names.getValue(), Map.of(SkepLabel.VOLUME_ANONYMOUS.key(), "kept")))
                .toList();
    }

    void run(Step step, ApiClient manager, StackAdoption.Site node, ProvisionProgress progress) throws IOException {
        try (StackApi api = new StackApi(manager::connect)) {
            for (AdoptedStack stack : stacks) {
                step.run(new StackAdoption(api, stack, node, line -> {
                    if (line.startsWith("WARNING")) {
                        progress.note(line);
                    }
                }));
            }
        } catch (DeployFailedException e) {
            throw new IOException(e.withCauses(), e);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("starting the stack was interrupted");
        }
    }

    /** Returns the task among {@code running} that replaces a project's container, or an empty view. */
    JsonView successor(JsonView container, List<JsonView> running) {
        return stacks.stream()
                .flatMap(stack -> stack.taskPrefix(container.text("Id")).stream())
                .flatMap(prefix -> running.stream()
                        .filter(task -> task.text("Labels", "com.docker.swarm.task.name")
                                .startsWith(prefix)))
                .findFirst()
                .orElse(JsonView.EMPTY);
    }

    /** Deletes no data, and nothing that the cluster had before. */
    void remove(ApiClient manager) throws IOException {
        try (StackApi api = new StackApi(manager::connect)) {
            for (AdoptedStack stack : stacks) {
                StackAdoption.remove(api, stack);
            }
        }
    }
}
