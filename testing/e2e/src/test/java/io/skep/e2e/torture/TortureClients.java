package io.skep.e2e.torture;

import io.skep.api.SocketApi;
import io.skep.api.SocketApi.NotSentException;
import io.skep.api.SocketApi.Response;
import io.skep.e2e.torture.RegisterOperation.Action;
import io.skep.e2e.torture.RegisterOperation.Outcome;
import java.io.IOException;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiConsumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Clients that use configs and zero-replica services as registers, on all managers concurrently, and record every
 * operation.
 *
 * <p>A register is a named object whose value is a label. It is created, read, swapped by an update with the version
 * that was read, and removed by ID. The clients share a few registers to create contention. A register is retired after
 * a few hundred operations, or when the outcome of its creation is unknown. Its history is then complete and is checked
 * at once, which keeps the search short and reports a violation while the logs are fresh.
 *
 * <p>Outcomes are classified conservatively. A request that was not sent, or was rejected before it could reach a
 * leader, did not happen and is omitted. An error that reveals the register's state counts as an observation of it.
 * Every other failure has an unknown outcome.
 */
final class TortureClients implements AutoCloseable {
    private static final int REGISTERS = 8;
    private static final int OPERATIONS_MAX = 400;
    private static final int PADDING_MAX = 8000;
    private static final String CONFIG_DATA = "eA==";

    private static final Pattern ID = Pattern.compile("\"ID\":\"([a-z0-9]+)\"");
    private static final Pattern VERSION = Pattern.compile("\"Version\":\\{\"Index\":(\\d+)\\}");
    private static final Pattern VALUE = Pattern.compile("\"Spec\":\\{.*?\"value\":\"([^\"]*)\"");

    /** A client's last observation of a register: enough to swap its value or remove it. */
    private record Observation(String id, long version, String value) {}

    private static final class Register {
        private final String name;
        private final String kind;
        private final List<RegisterOperation> history = new ArrayList<>();
        private int begun;
        private int running;
        private boolean givenUp;

        private Register(String name, String kind) {
            this.name = name;
            this.kind = kind;
        }

        private synchronized boolean enter() {
            if (givenUp) {
                return false;
            }
            begun++;
            running++;
            givenUp = begun >= OPERATIONS_MAX;
            return true;
        }

        /** Returns whether the history is complete now. */
        private synchronized boolean leave(@Nullable RegisterOperation operation) {
            if (operation != null) {
                history.add(operation);
                givenUp |= operation.action() == Action.CREATE && operation.outcome() == Outcome.UNKNOWN;
            }
            running--;
            return givenUp && running == 0;
        }
    }

    private final List<SocketApi> managers;
    private final PrintWriter record;
    private final BiConsumer<String, List<RegisterOperation>> complete;
    private final List<Thread> threads = new ArrayList<>();
    private final Register[] registers = new Register[REGISTERS];
    private final AtomicLong names = new AtomicLong();
    private final AtomicLong values = new AtomicLong();
    private final long origin = System.nanoTime();
    private volatile boolean closed;

    final Map<String, LongAdder> outcomes = new ConcurrentHashMap<>();
    final Map<String, LongAdder> failures = new ConcurrentHashMap<>();
    private long lastWrite = System.nanoTime();
    private final List<long[]> gaps = new ArrayList<>();

    /**
     * Creates the clients; {@link #start} starts them.
     *
     * @param record receives one line per operation
     * @param complete receives each complete history of a register, on a client's thread
     */
    TortureClients(List<SocketApi> managers, PrintWriter record, BiConsumer<String, List<RegisterOperation>> complete) {
        this.managers = List.copyOf(managers);
        this.record = record;
        this.complete = complete;
        for (int i = 0; i < REGISTERS; i++) {
            registers[i] = newRegister();
        }
    }

    /** Starts four clients per manager: two that always use it, and two that switch between managers. */
    void start(long seed) {
        int client = 0;
        for (int round = 0; round < 4; round++) {
            for (int manager = 1; manager <= managers.size(); manager++) {
                int number = ++client;
                int stays = round < 2 ? manager : 0;
                threads.add(Thread.startVirtualThread(() -> run(number, stays, new Random(seed + number))));
            }
        }
    }

    int count() {
        return threads.size();
    }

    /** Returns the intervals of more than 200 ms without an acknowledged write, in nanoseconds. */
    List<long[]> gaps() {
        synchronized (gaps) {
            return List.copyOf(gaps);
        }
    }

    private Register newRegister() {
        long number = names.incrementAndGet();
        return new Register("R-" + number, number % 3 == 0 ? "services" : "configs");
    }

    private Register enter(Random random) {
        int slot = random.nextInt(REGISTERS);
        synchronized (registers) {
            while (!registers[slot].enter()) {
                registers[slot] = newRegister();
            }
            return registers[slot];
        }
    }

    private void run(int client, int stays, Random random) {
        Map<String, Observation> observations = new TreeMap<>();
        while (!closed) {
            int manager = stays == 0 ? 1 + random.nextInt(managers.size()) : stays;
            Register register = enter(random);
            RegisterOperation operation = null;
            try {
                operation = operate(client, manager, register, observations, random);
            } finally {
                if (operation != null) {
                    recordOperation(register, operation);
                }
                if (register.leave(operation)) {
                    observations.remove(register.name);
                    complete.accept(register.kind + " " + register.name, register.history);
                    deleteRegister(manager, register);
                }
            }
            while (observations.size() > 2 * REGISTERS) {
                observations.remove(observations.keySet().iterator().next());
            }
            LockSupport.parkNanos(random.nextLong(30_000_000));
        }
    }

    private void recordOperation(Register register, RegisterOperation operation) {
        outcomes.computeIfAbsent(operation.action() + " " + operation.outcome(), key -> new LongAdder())
                .increment();
        synchronized (record) {
            record.println(register.kind + " " + register.name + "  " + operation);
        }
        if (operation.action() != Action.READ && operation.outcome() == Outcome.DONE) {
            synchronized (gaps) {
                long now = System.nanoTime();
                if (now - lastWrite > 200_000_000) {
                    gaps.add(new long[] {lastWrite, now});
                }
                lastWrite = now;
            }
        }
    }

    /** Returns the operation to record, or null if it did not happen. */
    private @Nullable RegisterOperation operate(
            int client, int manager, Register register, Map<String, Observation> observations, Random random) {
        Observation observation = observations.get(register.name);
        int dice = random.nextInt(100);
        Action action = observation == null || dice < 45
                ? (dice < 20 && observation == null ? Action.CREATE : Action.READ)
                : dice < 90 ? Action.SWAP : dice < 95 ? Action.REMOVE : Action.CREATE;
        String unique = Long.toString(values.incrementAndGet());
        String incarnation = observation == null ? "" : RegisterOperation.incarnation(observation.value());
        String expected = switch (action) {
            case SWAP -> observation == null ? "" : observation.value();
            case REMOVE -> incarnation;
            case CREATE, READ -> "";
        };
        String value = switch (action) {
            case CREATE -> "i" + unique + "." + unique;
            case SWAP -> incarnation + "." + unique;
            case READ, REMOVE -> "";
        };
        int timeoutDice = random.nextInt(100);
        Duration timeout = Duration.ofMillis(timeoutDice < 80 ? 2000 : timeoutDice < 95 ? 300 : 20_000);
        String spec = value.isEmpty() ? "" : spec(register, value, random);
        String path = switch (action) {
            case CREATE -> "/" + register.kind + "/create";
            case READ -> "/" + register.kind + "/" + register.name;
            case SWAP ->
                "/" + register.kind + "/" + (observation == null ? "" : observation.id()) + "/update?version="
                        + (observation == null ? 0 : observation.version());
            case REMOVE -> "/" + register.kind + "/" + (observation == null ? "" : observation.id());
        };
        String method = switch (action) {
            case CREATE, SWAP -> "POST";
            case READ -> "GET";
            case REMOVE -> "DELETE";
        };
        long begin = System.nanoTime() - origin;
        Outcome outcome;
        long version = 0;
        try {
            Response answer = managers.get(manager - 1).send(method, path, spec, timeout);
            outcome = outcome(action, answer);
            if (action == Action.READ && outcome == Outcome.DONE) {
                Observation seen = parseObservation(answer.body());
                value = seen.value();
                version = seen.version();
                observations.put(register.name, seen);
            } else if (action == Action.READ && outcome == Outcome.REFUSED) {
                outcome = Outcome.DONE; // the register is absent
                observations.remove(register.name);
            } else if (action == Action.READ || wasNotTried(answer)) {
                fail("answered " + answer.status() + " " + message(answer.body()));
                return null;
            } else if (outcome == Outcome.UNKNOWN) {
                fail("unknown outcome: " + answer.status() + " " + message(answer.body()));
            }
        } catch (NotSentException e) {
            fail("not sent");
            return null;
        } catch (IOException e) {
            fail("no answer");
            if (action == Action.READ) {
                return null;
            }
            outcome = Outcome.UNKNOWN;
        }
        if (action != Action.READ) {
            observations.remove(register.name);
        }
        long end = System.nanoTime() - origin;
        return new RegisterOperation(client, manager, action, expected, value, version, begin, end, outcome);
    }

    private void fail(String how) {
        failures.computeIfAbsent(how, key -> new LongAdder()).increment();
    }

    private static Outcome outcome(Action action, Response answer) {
        if (answer.status() / 100 == 2) {
            return Outcome.DONE;
        }
        boolean refused = switch (action) {
            case CREATE -> answer.status() == 409;
            case READ, REMOVE -> answer.status() == 404;
            case SWAP -> answer.status() == 404 || answer.body().contains("update out of sequence");
        };
        return refused ? Outcome.REFUSED : Outcome.UNKNOWN;
    }

    /** Whether a starting node rejected the request as a non-manager, before it could reach the leader. */
    private static boolean wasNotTried(Response answer) {
        return answer.body().contains("This node is not a swarm manager");
    }

    private static String message(String body) {
        return body.length() > 160 ? body.substring(0, 160) : body.strip();
    }

    private static Observation parseObservation(String body) throws IOException {
        Matcher id = ID.matcher(body);
        Matcher version = VERSION.matcher(body);
        Matcher value = VALUE.matcher(body);
        if (!id.find() || !version.find() || !value.find()) {
            throw new IOException("no register, but: " + body);
        }
        return new Observation(id.group(1), Long.parseLong(version.group(1)), value.group(1));
    }

    private static String spec(Register register, String value, Random random) {
        String labels = "{\"value\":\"" + value + "\",\"padding\":\""
                + "x".repeat(random.nextInt(4) == 0 ? random.nextInt(PADDING_MAX) : 10) + "\"}";
        return "{\"Name\":\"" + register.name + "\",\"Labels\":" + labels + ","
                + (register.kind.equals("configs")
                        ? "\"Data\":\"" + CONFIG_DATA + "\"}"
                        : "\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":\"bb:1\"}},"
                                + "\"Mode\":{\"Replicated\":{\"Replicas\":0}}}");
    }

    /** Tries to delete a retired register, to keep the cluster state small. */
    private void deleteRegister(int manager, Register register) {
        try {
            managers.get(manager - 1)
                    .send("DELETE", "/" + register.kind + "/" + register.name, "", Duration.ofSeconds(2));
        } catch (IOException e) {
            fail("not removed");
        }
    }

    /** Stops the clients, and submits the histories of the registers that are still in use. */
    @Override
    public void close() {
        closed = true;
        for (Thread thread : threads) {
            try {
                thread.join();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                return;
            }
        }
        threads.clear();
        for (Register register : registers) {
            if (register.givenUp) {
                continue; // its last client has submitted the history
            }
            complete.accept(register.kind + " " + register.name, register.history);
        }
        synchronized (gaps) {
            gaps.add(new long[] {lastWrite, System.nanoTime()});
        }
    }
}
