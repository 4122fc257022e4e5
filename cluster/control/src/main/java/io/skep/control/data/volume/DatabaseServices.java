package io.skep.control.data.volume;

import io.skep.common.image.ReferenceGrammar;
import io.skep.control.data.mount.MountData;
import io.skep.control.model.TaskSockets;
import io.skep.store.ClusterState;
import io.skep.wire.ListeningSocket;
import io.skep.wire.Service;
import java.util.Arrays;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Recognizes a database server, whose data its clients may migrate, and whose files depend on the CPU. Any one sign
 * suffices, because an owner may have built the image, or changed the port or the directory.
 */
public final class DatabaseServices {
    /** A word in the last part of an image's name, as in {@code bitnami/postgresql-repmgr}. */
    private static final Pattern PRODUCT = Pattern.compile("postgres(ql)?|postgis|pgvecto|pgvector|timescaledb|spilo"
            + "|mysql|mariadb|percona|mssql|mongo(db)?|ferretdb|redis|valkey|keydb|dragonfly|couchdb|couchbase"
            + "|cassandra|scylla|cockroach|clickhouse|influxdb|elasticsearch|opensearch|meilisearch|neo4j|rethinkdb"
            + "|surrealdb|qdrant");

    private static final Set<Integer> PORTS =
            Set.of(1433, 1521, 3050, 3306, 5432, 5984, 6379, 7687, 9042, 26257, 27017, 28015);

    private static final Pattern DATA_DIRECTORY =
            Pattern.compile("(/var/lib/(postgresql|pgsql|mysql|mongodb|redis)|/var/opt/mssql|/data/db)(/.*)?");

    private DatabaseServices() {}

    public static boolean isDatabase(ClusterState state, Service service) {
        return hasProductName(service.getSpec().getTask().getContainer().getImage())
                || MountData.declared(service).stream()
                        .anyMatch(data -> DATA_DIRECTORY.matcher(data.target()).matches())
                || state.tasksOfService(service.getId()).stream()
                        .flatMap(task -> Stream.ofNullable(TaskSockets.of(task)))
                        .flatMap(sockets -> sockets.reachable().stream())
                        .map(ListeningSocket::getPort)
                        .anyMatch(PORTS::contains);
    }

    private static boolean hasProductName(String image) {
        String repository = ReferenceGrammar.split(image).path();
        return Arrays.stream(
                        repository.substring(repository.lastIndexOf('/') + 1).split("[-_.]", -1))
                .anyMatch(PRODUCT.asMatchPredicate());
    }
}
