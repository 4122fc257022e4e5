package io.skep.control.data.verdict;

import io.skep.apitypes.balance.LossForecast;
import io.skep.apitypes.balance.LossForecast.AppOutcome;
import io.skep.common.label.StackLabels;
import io.skep.control.data.mount.ProtectedProjects;
import io.skep.control.model.Nodes;
import io.skep.control.service.dependency.DependencyStartup;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** What the sudden loss of one node would do. Backs {@code skep node preview-loss} and the {@link Verdicts}. */
public final class LossPreview {
    private final ClusterState state;
    private final Node node;
    private final LossTrial trial;
    private final EntryPoints entries;

    LossPreview(ClusterState state, Node node, ProtectionAdvice advice, Instant now) {
        this.state = state;
        this.node = node;
        this.trial = new LossTrial(state, node, advice, now);
        this.entries = new EntryPoints(state, node);
    }

    public static LossForecast.Node of(ClusterState state, Node node, Instant now) {
        LossPreview preview = new LossPreview(state, node, new ProtectionAdvice(state), now);
        return new LossForecast.Node(
                DisplayFormat.name(node),
                node.getId(),
                preview.trial.keepsQuorum(),
                preview.entries.keepsAddress(),
                preview.services(),
                Stream.concat(
                                ClusterApp.all(state).stream().flatMap(app -> Stream.ofNullable(preview.of(app))),
                                preview.protectedProjects().map(preview::of))
                        .sorted(Comparator.comparing(LossForecast.App::outcome))
                        .toList());
    }

    private List<LossForecast.Service> services() {
        List<LossForecast.Service> services = new ArrayList<>();
        trial.effects()
                .sorted(LossEffect.WORST_FIRST)
                .forEach(effect -> services.add(new LossForecast.Service(
                        effect.serviceName(), ofService(effect.outcome()), effect.reason(), effect.fix())));
        protectedProjects()
                .map(this::of)
                .forEach(effect -> services.add(new LossForecast.Service(
                        StackLabels.appName(effect.app()),
                        ofService(effect.outcome()),
                        effect.reason(),
                        effect.fix() + effect.command())));
        for (String project : node.getDescription().getComposeProjectsList()) {
            if (ProtectedProjects.on(state, node.getId(), project).isPresent()) {
                continue;
            }
            services.add(new LossForecast.Service(
                    project,
                    LossForecast.Outcome.WAITS,
                    "Docker Compose runs this project only on this node",
                    StackLabels.command("protect", ProtectedProjects.key(project))));
        }
        Set<String> listed = new HashSet<>();
        services.sort(Comparator.comparing(LossForecast.Service::outcome)
                .reversed()
                .thenComparing(LossForecast.Service::service));
        services.removeIf(service -> !listed.add(service.service()));
        return services;
    }

    private Stream<VolumeRecord> protectedProjects() {
        return ProtectedProjects.recipes(state).stream()
                .filter(recipe -> recipe.getNodeId().equals(node.getId()) && ProtectedProjects.isOn(state, recipe));
    }

    LossForecast.App of(VolumeRecord recipe) {
        return trial.ofProject(recipe);
    }

    private static LossForecast.Outcome ofService(AppOutcome outcome) {
        return switch (outcome) {
            case WAITS, RETURNS_AFTER_COMMAND, UNKNOWN -> LossForecast.Outcome.WAITS;
            case RETURNS_WITHOUT_DATA -> LossForecast.Outcome.RETURNS_WITHOUT_DATA;
            case RETURNS -> LossForecast.Outcome.RETURNS;
            case STAYS_UP -> LossForecast.Outcome.STAYS_UP;
        };
    }

    /** Returns null if the loss does not touch the app. */
    LossForecast.@Nullable App of(ClusterApp app) {
        List<LossEffect> effects = Stream.concat(
                        app.withDependencies(state).stream().flatMap(trial::effectsOn),
                        app.services().stream().flatMap(service -> Stream.ofNullable(entries.obstacle(service))))
                // A cause before the services that wait for it.
                .sorted(LossEffect.WORST_FIRST.thenComparingInt(effect ->
                        DependencyStartup.needed(state, effect.service()).size()))
                .toList();
        if (effects.isEmpty()) {
            return null;
        }
        LossEffect worst = effects.getFirst();
        LossEffect doubted = effects.stream()
                .filter(effect -> !effect.doubt().isEmpty())
                .findFirst()
                .orElse(null);
        boolean fails = fails(worst.outcome());
        return new LossForecast.App(
                app.name(),
                worst.outcome(),
                doubted == null && !fails,
                effects.stream()
                        .flatMap(effect -> Stream.ofNullable(effect.asOf()))
                        .min(Comparator.naturalOrder())
                        .orElse(null),
                effects.stream()
                        .filter(effect -> effect.outcome() == AppOutcome.RETURNS_AFTER_COMMAND
                                && !effect.fix().isEmpty())
                        .map(LossEffect::fix)
                        .distinct()
                        .collect(Collectors.joining(" && ")),
                effects.stream()
                        .map(LossEffect::targetId)
                        .filter(id -> !id.isEmpty())
                        .map(id -> Nodes.name(state, id))
                        .distinct()
                        .sorted()
                        .toList(),
                app.services().stream().allMatch(entries::keepsAddress),
                fails || doubted == null
                        ? worst.serviceName() + ": " + worst.reason()
                        : doubted.serviceName() + ": " + doubted.doubt(),
                fails ? worst.fix() : "");
    }

    static boolean fails(AppOutcome outcome) {
        return outcome == AppOutcome.WAITS || outcome == AppOutcome.RETURNS_WITHOUT_DATA;
    }
}
