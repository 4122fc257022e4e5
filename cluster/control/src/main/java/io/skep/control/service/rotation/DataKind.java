package io.skep.control.service.rotation;

import com.google.protobuf.ByteString;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.ConfigReference;
import io.skep.wire.ContainerSpec;
import io.skep.wire.Privileges;
import io.skep.wire.SecretReference;
import io.skep.wire.ServiceSpec;
import io.skep.wire.TaskSpec;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The differences between secrets and configs. */
public enum DataKind {
    SECRET,
    CONFIG;

    private static final int SECRET_SIZE_LIMIT_BYTES = 512_000;
    private static final int CONFIG_SIZE_LIMIT_BYTES = 1_024_000;

    public Kind<?> table() {
        return this == SECRET ? Kind.SECRET : Kind.CONFIG;
    }

    public @Nullable DataVersion get(ClusterState state, String id) {
        return DataVersion.ofObject(state.table(table()).get(id));
    }

    Stream<DataVersion> all(ClusterState state) {
        return this == SECRET
                ? state.secrets().values().stream().map(DataVersion::of)
                : state.configs().values().stream().map(DataVersion::of);
    }

    /**
     * Checks the size of the data.
     *
     * @throws CommandException with Docker's message
     */
    public void requireSize(ByteString data) {
        int limitBytes = this == SECRET ? SECRET_SIZE_LIMIT_BYTES : CONFIG_SIZE_LIMIT_BYTES;
        if (data.isEmpty() || data.size() >= limitBytes) {
            throw new CommandException(
                    Code.INVALID_ARGUMENT, this + " data must be larger than 0 and less than " + limitBytes + " bytes");
        }
    }

    /** Returns the IDs of the objects of this kind that a spec uses. */
    Stream<String> references(TaskSpec spec) {
        ContainerSpec container = spec.getContainer();
        if (this == SECRET) {
            return container.getSecretsList().stream().map(SecretReference::getSecretId);
        }
        Stream<String> ids = container.getConfigsList().stream().map(ConfigReference::getConfigId);
        Privileges.CredentialSpec credentials = container.getPrivileges().getCredentialSpec();
        return credentials.hasConfig() ? Stream.concat(ids, Stream.of(credentials.getConfig())) : ids;
    }

    /** Returns a spec in which each ID of this kind is mapped to another. */
    ServiceSpec withReferences(ServiceSpec spec, UnaryOperator<String> mapping) {
        if (!spec.getTask().hasContainer()) {
            return spec;
        }
        ServiceSpec.Builder changed = spec.toBuilder();
        ContainerSpec.Builder container = changed.getTaskBuilder().getContainerBuilder();
        if (this == SECRET) {
            container.getSecretsBuilderList().forEach(each -> each.setSecretId(mapping.apply(each.getSecretId())));
            return changed.build();
        }
        container.getConfigsBuilderList().forEach(each -> each.setConfigId(mapping.apply(each.getConfigId())));
        if (container.getPrivileges().getCredentialSpec().hasConfig()) {
            Privileges.CredentialSpec.Builder credentials =
                    container.getPrivilegesBuilder().getCredentialSpecBuilder();
            credentials.setConfig(mapping.apply(credentials.getConfig()));
        }
        return changed.build();
    }

    @Override
    public String toString() {
        return table().toString();
    }
}
