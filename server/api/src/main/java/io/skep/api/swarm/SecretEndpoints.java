package io.skep.api.swarm;

import com.google.protobuf.Message;
import io.skep.api.http.Call;
import io.skep.api.http.Filters;
import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.json.SecretJson;
import io.skep.apitypes.ApiException;
import io.skep.common.StackRecords;
import io.skep.control.service.rotation.DataVersion;
import io.skep.control.service.rotation.VersionRules;
import io.skep.operations.ClusterProvider;
import io.skep.operations.ObjectLookup;
import io.skep.store.Kind;
import io.skep.wire.Annotations;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import io.skep.wire.Config;
import io.skep.wire.ConfigSpec;
import io.skep.wire.CreateConfigRequest;
import io.skep.wire.CreateSecretRequest;
import io.skep.wire.RemoveConfigRequest;
import io.skep.wire.RemoveSecretRequest;
import io.skep.wire.RotateData;
import io.skep.wire.Secret;
import io.skep.wire.SecretSpec;
import io.skep.wire.UpdateConfigRequest;
import io.skep.wire.UpdateSecretRequest;
import io.skep.wire.Version;
import java.util.List;
import java.util.Objects;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * {@code /secrets} and {@code /configs}, which differ only in their JSON and their commands.
 *
 * <p>Lists omit old versions: the docker CLI resolves names through them, and {@code docker stack rm} would fail on a
 * version that is removed meanwhile.
 */
public final class SecretEndpoints {
    private static final Resource<Secret, SecretSpec> SECRETS = new Resource<>(
            Kind.SECRET,
            secret -> !secret.getInternal() && !secret.getVersionInfo().getSuperseded(),
            secret -> secret.getSpec().getAnnotations(),
            SecretJson::readSecret,
            SecretJson::write,
            (command, spec) ->
                    command.setCreateSecret(CreateSecretRequest.newBuilder().setSpec(spec)),
            CommandResult::getSecret,
            (command, id, version, spec) -> command.setUpdateSecret(UpdateSecretRequest.newBuilder()
                    .setSecretId(id)
                    .setSecretVersion(version)
                    .setSpec(spec)),
            (command, id) ->
                    command.setRemoveSecret(RemoveSecretRequest.newBuilder().setSecretId(id)));

    private static final Resource<Config, ConfigSpec> CONFIGS = new Resource<>(
            Kind.CONFIG,
            config -> !config.getVersionInfo().getSuperseded(),
            config -> config.getSpec().getAnnotations(),
            SecretJson::readConfig,
            SecretJson::write,
            (command, spec) ->
                    command.setCreateConfig(CreateConfigRequest.newBuilder().setSpec(spec)),
            CommandResult::getConfig,
            (command, id, version, spec) -> command.setUpdateConfig(UpdateConfigRequest.newBuilder()
                    .setConfigId(id)
                    .setConfigVersion(version)
                    .setSpec(spec)),
            (command, id) ->
                    command.setRemoveConfig(RemoveConfigRequest.newBuilder().setConfigId(id)));

    private final ClusterProvider clusterProvider;

    /** The parts that are specific to objects of type {@code T} with specs of type {@code S}. */
    private record Resource<T extends Message, S>(
            Kind<T> kind,
            Predicate<T> listed,
            Function<T, Annotations> annotations,
            Function<JsonIn, S> reader,
            BiConsumer<JsonOut, T> writer,
            BiConsumer<Command.Builder, S> create,
            Function<CommandResult, T> created,
            Update<S> update,
            BiConsumer<Command.Builder, String> remove) {}

    @FunctionalInterface
    private interface Update<S> {
        void fill(Command.Builder command, String id, Version version, S spec);
    }

    public SecretEndpoints(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    public void addTo(Router router) {
        add(router, "/secrets", SECRETS);
        add(router, "/configs", CONFIGS);
    }

    private <T extends Message, S> void add(Router router, String path, Resource<T, S> resource) {
        router.add("GET", path, call -> list(resource, call));
        router.add("POST", path + "/create", call -> create(resource, call));
        router.add("GET", path + "/{id}", call -> inspect(resource, call));
        router.add("DELETE", path + "/{id}", call -> remove(resource, call));
        router.add("POST", path + "/{id}/update", call -> update(resource, call));
    }

    private <T extends Message, S> Reply list(Resource<T, S> resource, Call call) {
        Filters filters = call.filters("id", "label", "name", "names");
        List<T> objects = ObjectLookup.list(
                clusterProvider.cluster().read(),
                resource.kind(),
                object -> resource.listed().test(object)
                        && matches(
                                filters,
                                resource.kind().id(object),
                                resource.annotations().apply(object)));
        return Reply.json(JsonOut.array(objects, resource.writer()));
    }

    private <T extends Message, S> Reply create(Resource<T, S> resource, Call call) {
        S spec = resource.reader().apply(call.json());
        if (spec instanceof ConfigSpec config
                && StackRecords.isRecord(config.getAnnotations().getName())) {
            // A client of 0.6.0 would deploy its content in a rollback, with an administrator's permissions.
            throw new ApiException(
                    400,
                    "the name " + config.getAnnotations().getName()
                            + " is reserved for a stack's rollback record; choose another name");
        }
        CommandResult result =
                clusterProvider.execute(command -> resource.create().accept(command, spec));
        String id = resource.kind().id(resource.created().apply(result));
        return Reply.json(201, JsonOut.object(out -> out.text("ID", id)));
    }

    private <T extends Message, S> Reply inspect(Resource<T, S> resource, Call call) {
        T object = find(resource.kind(), call);
        return Reply.json(JsonOut.object(out -> resource.writer().accept(out, object)));
    }

    private <T extends Message, S> Reply remove(Resource<T, S> resource, Call call) {
        String id = resource.kind().id(find(resource.kind(), call));
        clusterProvider.execute(command -> resource.remove().accept(command, id));
        return Reply.empty(204);
    }

    private <T extends Message, S> Reply update(Resource<T, S> resource, Call call) {
        S spec = resource.reader().apply(call.json());
        Version version = Version.newBuilder()
                .setIndex(call.versionIndex(resource.kind().toString()))
                .build();
        DataVersion named = Objects.requireNonNull(DataVersion.ofObject(find(resource.kind(), call)));
        DataVersion rotated = version.equals(named.meta().getVersion())
                ? rotateIfLabelled(named, SecretJson.readSecret(call.json()))
                : null;
        String id = rotated == null ? named.id() : rotated.id();
        Version expected = rotated == null ? version : rotated.meta().getVersion();
        clusterProvider.execute(command -> resource.update().fill(command, id, expected, spec));
        return Reply.empty(200);
    }

    /**
     * Rotates to an update's data if the label allows it, and returns the resulting version. {@code docker stack
     * deploy} then updates the services itself.
     */
    private @Nullable DataVersion rotateIfLabelled(DataVersion named, SecretSpec spec) {
        Annotations annotations = spec.getAnnotations();
        if (!VersionRules.rotatesOnUpdate(annotations)
                || spec.getData().isEmpty()
                || !annotations.getName().equals(named.name())) {
            return null;
        }
        RotateData.Builder request =
                RotationEndpoints.request(named, spec.getData()).setTemplating(spec.getTemplating());
        String id = clusterProvider
                .execute(command -> command.setRotateData(request))
                .getId();
        return named.kind().get(clusterProvider.cluster().localState(), id);
    }

    private <T extends Message> T find(Kind<T> kind, Call call) {
        return ObjectLookup.find(clusterProvider.cluster().read(), kind, call.path("id"));
    }

    private static boolean matches(Filters filters, String id, Annotations annotations) {
        return filters.matchesPrefix("id", id)
                && filters.matchesPrefix("name", annotations.getName())
                && filters.matchesExactly("names", annotations.getName())
                && filters.matchesLabels("label", annotations.getLabelsMap());
    }
}
