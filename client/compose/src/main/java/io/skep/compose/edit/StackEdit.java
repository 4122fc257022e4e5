package io.skep.compose.edit;

import io.skep.apitypes.stack.SourceUpdate;
import io.skep.apitypes.stack.StackDeployment;
import io.skep.apitypes.stack.StackFiles;
import io.skep.apitypes.stack.StoredSource;
import io.skep.common.json.JsonView;
import io.skep.compose.deploy.DeployOptions;
import io.skep.compose.deploy.RegistryLogins;
import io.skep.compose.deploy.ShippingOptions;
import io.skep.compose.deploy.SpecEdits;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackChange;
import io.skep.compose.deploy.StackPlan;
import io.skep.compose.deploy.StackPlanner;
import io.skep.compose.file.ComposeException;
import io.skep.compose.file.Diagnostic;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.SourceFiles;
import io.skep.compose.spec.BindOptions;
import io.skep.compose.spec.DeployedStack;
import io.skep.compose.spec.RelativeBinds;
import io.skep.compose.spec.StackConverter;
import io.skep.compose.spec.StackModel;
import io.skep.http.ApiRequest;
import java.io.Closeable;
import java.io.IOException;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The deployment of files that were pasted or edited. It changes only what differs between their two versions. It has
 * no access to this computer's files, variables or registry logins, and builds nothing.
 */
public final class StackEdit implements Closeable {
    /** These bound the record of an edit, which only serves a later warning. */
    private static final int CHANGES_MAX = 30;

    private static final int FIELDS_MAX = 10;

    /** Leaves out what a diff says about tasks rather than settings. */
    private static final Pattern RECORDED_FIELD = Pattern.compile("(?!(Job|Tasks|UpdateStatus)$)\\p{ASCII}{1,80}");

    /**
     * The two versions of a stack's files.
     *
     * @param opened the files before the edit; null for a new stack
     * @param reset whether to also undo the changes that were made outside the files
     */
    public record Request(String name, @Nullable StackFiles opened, StackFiles edited, boolean reset) {}

    private final StackApi api;
    private final Request request;
    private final Diagnostics diagnostics;
    private final DeployedStack deployed;
    private final @Nullable StoredSource stored;
    private final StackFiles base;
    private final StoredProject before;
    private final StoredProject after;
    private final EditedShipments shipments;

    public StackEdit(StackApi api, Request request, Diagnostics diagnostics) throws IOException {
        this.api = api;
        this.request = request;
        this.diagnostics = diagnostics;
        this.deployed = StackPlanner.deployed(api, request.name());
        this.stored = api.source(request.name());
        this.base = Objects.requireNonNullElse(
                editableFiles(stored), Objects.requireNonNullElse(request.opened(), request.edited()));
        this.before = new StoredProject(request.name(), base, deployed);
        this.after = new StoredProject(request.name(), request.edited(), deployed);
        this.shipments = new EditedShipments(deployed, before, after, diagnostics);
    }

    /** Returns the stored files, or null if there are none, or if the docker CLI has deployed others since. */
    public static @Nullable StackFiles editableFiles(@Nullable StoredSource stored) {
        return stored == null
                        || stored.project() == null
                        || stored.project().files().isEmpty()
                        || stored.otherChanges().stream().anyMatch(entry -> entry.direct() && !entry.edit())
                ? null
                : stored.project();
    }

    /** Returns the findings about the edited files alone. It asks no registry, and reads no stored file. */
    public static List<Diagnostic> check(StackApi api, Request request) throws IOException {
        Diagnostics diagnostics = new Diagnostics();
        DeployedStack deployed = StackPlanner.deployed(api, request.name());
        try {
            var _ = convert(
                    new StoredProject(request.name(), request.edited(), deployed), request, deployed, diagnostics);
            return diagnostics.all();
        } catch (ComposeException e) {
            return e.diagnostics();
        }
    }

    /** Returns whether someone has stored other files since these were opened. */
    public boolean replacesNewerFiles() {
        return request.opened() != null && !base.files().equals(request.opened().files());
    }

    /**
     * Returns a plan that can be carried out until this is closed.
     *
     * @throws ComposeException if the files are invalid, or the cluster rejects them
     */
    public StackPlan plan() throws IOException {
        StackModel edited = convert(after, request, deployed, diagnostics);
        if (request.opened() == null && deployed.specs().isEmpty() && editableFiles(stored) != null) {
            diagnostics.warning(
                    edited.origin(),
                    "a removed stack of this name has left its data, which may need the passwords in its own files; to deploy those, open it under Removed apps");
        }
        if (replacesNewerFiles()) {
            diagnostics.warning(
                    edited.origin(),
                    "the stored files have changed since you opened them, and yours would replace them; to see those, discard your edits");
        }
        boolean returns = request.opened() != null
                && !request.reset()
                && stored != null
                && !stored.lastSpecs().isEmpty();
        StackModel original = request.reset() || (deployed.specs().isEmpty() && !returns) ? null : original(edited);
        if (original != null && stored != null && !returns) {
            warnIfUnapplied(edited, stored.deployment());
        }
        EditedModel model = new EditedModel(
                original,
                edited,
                deployed,
                shipments,
                returns && stored != null ? new LastRun(stored.lastSpecs()) : LastRun.NONE);
        StackModel stack = model.build(networks());
        stack.services().stream()
                .filter(service -> !deployed.specs().containsKey(service.name()))
                .forEach(service -> PastedServices.check(service, after, diagnostics));
        diagnostics.requireNoErrors();
        edited.services().stream()
                .filter(service -> service.build() != null)
                .forEach(service -> diagnostics.note(
                        service.origin().get("build"), "has no effect here; skep stack deploy builds images"));
        ShippingOptions shipping =
                new ShippingOptions(ShippingOptions.DEFAULT_BYTES_MAX, InstantSource.system(), _ -> {}, true, null);
        DeployOptions options =
                new DeployOptions(true, DeployOptions.Resolve.ALWAYS, RegistryLogins.NONE, shipping).requiringImages();
        StackPlan plan = new StackPlanner(api, stack, options, diagnostics)
                .plan(model.keptImages())
                .keepingStates();
        // After the dry run, so that only those who may edit the stack get this advice.
        if (request.opened() == null && !deployed.specs().isEmpty()) {
            throw new IOException("stack " + request.name() + " already exists; edit it, or choose another name");
        }
        plan.widenings().forEach(warning -> diagnostics.warning(edited.origin(), warning));
        return plan.withSource(source(edited, plan, original != null && editableFiles(stored) != null));
    }

    /** A failed deployment that stays has stored its files, although some services still run the earlier ones. */
    private void warnIfUnapplied(StackModel edited, long number) throws IOException {
        for (StackDeployment last : api.deployments(request.name())) {
            List<String> behind = last.keptServices().isEmpty()
                    ? last.pending()
                    : last.services().stream()
                            .filter(name -> !last.keptServices().contains(name))
                            .toList();
            if (last.number() == number
                    && last.finished()
                    && !last.isIn(StackDeployment.Phase.SUCCEEDED)
                    && !behind.isEmpty()) {
                diagnostics.warning(
                        edited.origin(),
                        "deployment " + number + " ended without updating " + String.join(", ", behind)
                                + "; to complete it, make the whole stack match the files");
            }
        }
    }

    /** Returns the networks that the deployed specs name by ID. */
    private List<JsonView> networks() throws IOException {
        List<JsonView> networks = new ArrayList<>();
        for (String id : deployed.specs().values().stream()
                .flatMap(spec -> spec.list(SpecEdits.TASK, "Networks").stream())
                .map(attachment -> attachment.text("Target"))
                .distinct()
                .toList()) {
            networks.add(api.find("/networks/" + ApiRequest.encode(id) + "?scope=swarm"));
        }
        return networks;
    }

    private static StackModel convert(
            StoredProject project, Request request, DeployedStack deployed, Diagnostics findings) throws IOException {
        return StackConverter.convert(
                project.load(request.edited().ignoredKeys(), findings),
                new BindOptions(RelativeBinds.SHIP, Set.of()),
                deployed,
                findings);
    }

    /** The files of an adopted project may lack a variable, for example. */
    private @Nullable StackModel original(StackModel edited) throws IOException {
        try {
            return convert(before, request, deployed, new Diagnostics());
        } catch (ComposeException _) {
            diagnostics.warning(
                    edited.origin(),
                    "the files had errors before this edit, so all their differences from the running stack are applied");
            return null;
        }
    }

    private StackPlan.@Nullable SourceStep source(StackModel edited, StackPlan plan, boolean partial) {
        if (stored == null) {
            diagnostics.warning(
                    edited.origin(),
                    "these files will not be stored, so keep your own copy; storing them needs the operator role for the whole stack");
            return null;
        }
        Set<String> secrets = edited.data().stream()
                .filter(data -> data.kind() == StackModel.DataKind.SECRET)
                .map(data -> after.key(data.origin().get("file").text()))
                .collect(Collectors.toSet());
        StackFiles files = SourceFiles.withinLimit(SourceFiles.without(
                request.edited(),
                request.edited().files().stream()
                        .filter(file -> file.kind() == StackFiles.Kind.OTHER)
                        .map(StackFiles.File::path)
                        .filter(path -> secrets.contains(after.key(path)))
                        .collect(Collectors.toSet())));
        if (files.files().isEmpty()) {
            diagnostics.warning(edited.origin(), SourceFiles.TOO_LARGE);
        }
        boolean isNew = deployed.specs().isEmpty();
        return new StackPlan.SourceStep(
                new SourceUpdate(
                        files,
                        !isNew
                                && (!request.edited().equals(base)
                                        || !stored.edits().isEmpty()),
                        changes(plan),
                        partial,
                        false),
                isNew || !files.equals(base));
    }

    private static List<StoredSource.Change> changes(StackPlan plan) {
        return Stream.concat(
                        plan.removals().stream(),
                        plan.changedServices().stream().map(StackPlan.ServiceStep::change))
                .limit(CHANGES_MAX)
                .map(change -> new StoredSource.Change(
                        change.name(),
                        change.action() == StackChange.Action.UPDATE ? recordedFields(change) : List.of()))
                .toList();
    }

    private static List<String> recordedFields(StackChange change) {
        return change.fields().stream()
                .map(StackChange.Field::path)
                .filter(RECORDED_FIELD.asMatchPredicate())
                .distinct()
                .limit(FIELDS_MAX)
                .toList();
    }

    @Override
    public void close() throws IOException {
        shipments.close();
    }
}
