package io.skep.simulation;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * A bug that the simulation has to find: a few words of a source file, and what a mistake would have made of them.
 *
 * @param name what is wrong then
 * @param rule which rule it breaks
 * @param source the room and the class that it is in
 * @param right the text as it is, which is there once
 * @param wrong the text with the mistake
 */
record PlantedBug(String name, String rule, String source, String right, String wrong) {
    static final List<PlantedBug> ALL = List.of(
            new PlantedBug(
                    "followers take the time of a change from elsewhere",
                    "one history",
                    "store/Store",
                    "new Transaction(after, logged.getAt())",
                    "new Transaction(after, com.google.protobuf.Timestamp.getDefaultInstance())"),
            new PlantedBug(
                    "the answer to a request is not remembered",
                    "acknowledged is done, once",
                    "control/ControlLoop",
                    "if (!requestId.isEmpty() && mustRunOnce(command))",
                    "if (requestId.isEmpty() && mustRunOnce(command))"),
            new PlantedBug(
                    "the leader leaves it to other managers who may do what",
                    "nobody does what they may not",
                    "control/CommandHandler",
                    "Permissions.require(transaction.state(), command);",
                    ""),
            new PlantedBug(
                    "a read does not ask the leader",
                    "reads see all writes before them",
                    "manager/CommandRouter",
                    "return consensus.readBarrier().thenApply(passed -> store.state());",
                    "return CompletableFuture.completedFuture(store.state());"),
            new PlantedBug(
                    "a report that comes late is taken over",
                    "task states never go back",
                    "control/TaskReports",
                    "boolean behind = status.getStateValue() < task.getStatus().getStateValue();",
                    "boolean behind = false;"),
            new PlantedBug(
                    "a replacement waits for nobody to stop",
                    "tasks of a slot",
                    "control/TaskStates",
                    "if (isTerminal(task)\n",
                    "if (!task.getId().isEmpty()\n"),
            new PlantedBug(
                    "reserved memory is not counted",
                    "placement",
                    "control/NodeLoad",
                    "freeMemoryBytes -= sign * reserved.getMemoryBytes();",
                    ""),
            new PlantedBug(
                    "an address is given to the next without a look whether it is free",
                    "one owner",
                    "control/AddressPool",
                    "while (owners.containsKey(offset))",
                    "while (RESERVED.equals(owners.get(offset)))"),
            new PlantedBug(
                    "a node is sent the secrets of tasks that are over",
                    "secrets where needed",
                    "manager/AssignmentSet",
                    "if (!over) {",
                    "if (!task.getId().isEmpty()) {"),
            new PlantedBug(
                    "a job that is never to be restarted is",
                    "restarts as asked",
                    "control/RestartSupervisor",
                    "if (condition == RestartCondition.NONE\n",
                    "if ((condition == RestartCondition.NONE && !TaskStates.isJob(service))\n"),
            new PlantedBug(
                    "a part of a job that is done is forgotten with the history",
                    "restarts as asked",
                    "control/TaskReaper",
                    "(TaskStates.isTerminal(task) && !isWorkDone(task, service))",
                    "TaskStates.isTerminal(task)"),
            new PlantedBug(
                    "an update is called over before its last tasks run",
                    "an update is over when it is done",
                    "control/Updater",
                    "if (!toDo.isEmpty() || !inHand.isEmpty() || awaitReplaced(transaction.state(), service)) {",
                    "if (!toDo.isEmpty()) {"),
            new PlantedBug(
                    "a network gives away the address of its gateway",
                    "addresses and ports as asked",
                    "control/AddressPool",
                    "        if (offset >= 0) {\n            own(offset, RESERVED);",
                    "        if (offset < 0) {\n            own(offset, RESERVED);"),
            new PlantedBug(
                    "tasks stay as they are when the published ports of their service change",
                    "the wanted state is reached",
                    "control/TaskFreshness",
                    "if (task.hasEndpoint()\n",
                    "if (task.getId().isEmpty()\n"),
            new PlantedBug(
                    "who waits for an address is not tried again when one is free",
                    "the wanted state is reached",
                    "control/Allocator",
                    "dirtyTasks.addAll(waitingTasks);\n            dirtyNodes",
                    "dirtyNodes"),
            new PlantedBug(
                    "secrets are not taken back",
                    "the wanted state is reached",
                    "manager/AssignmentSet",
                    "if (over) {\n                release(before, changes);",
                    "if (before.getId().isEmpty()) {\n                release(before, changes);"),
            new PlantedBug(
                    "a silent machine is waited for too long",
                    "a lost machine is noticed in time, and no other",
                    "manager/Dispatcher",
                    "Duration.ofMillis(4200)",
                    "Duration.ofMillis(9200)"),
            new PlantedBug(
                    "calls that were answered are kept",
                    "nothing leaks",
                    "manager/CommandRouter",
                    "                open.remove(this);",
                    ""),
            new PlantedBug(
                    "the addresses of a task that ended are not given back",
                    "a leader remembers what follows from the state",
                    "control/Allocator",
                    "somethingReleased |= release(before.getNetworksList(), kept, taskOwner(event.id()));",
                    ""),
            new PlantedBug(
                    "the entries of a node that is gone are kept",
                    "all nodes know the same of networks",
                    "gossip/Tables",
                    "for (Network network : networks.values()) {\n            forget(network, peer.node.name, end);",
                    "for (Network network : networks.values()) {"),
            new PlantedBug(
                    "a report about a task that is gone is not expected",
                    "no unexpected failure",
                    "control/TaskReports",
                    "if (task == null || !update.hasStatus())",
                    "if (!update.hasStatus())"),
            new PlantedBug(
                    "a snapshot loses the answers to requests",
                    "acknowledged is done, once",
                    "store/SnapshotCodec",
                    "if (result != null) {",
                    "if (result == null) {"),
            new PlantedBug(
                    "an update from a stale version is taken",
                    "commands do what they say",
                    "control/Lookups",
                    ".getVersion().getIndex() != version.getIndex()",
                    ".getVersion().getIndex() < version.getIndex()"),
            new PlantedBug(
                    "an update does not wait for its delay",
                    "updates as configured",
                    "control/Updater",
                    "inHand.size() + pausesUntil.size() < parallelism",
                    "inHand.size() < parallelism"),
            new PlantedBug(
                    "an update that starts first stops first",
                    "tasks stop for a reason",
                    "control/Updater",
                    "stopFirst ? null : best(runnable)",
                    "null"),
            new PlantedBug(
                    "one task too few is kept as history",
                    "task history as configured",
                    "control/TaskReaper",
                    "long surplus = tasks.size() - limit;",
                    "long surplus = tasks.size() - limit + 1;"),
            new PlantedBug(
                    "a job does not count its running tasks",
                    "jobs as asked",
                    "control/JobOrchestrator",
                    "job.getMaxConcurrent() - running",
                    "job.getMaxConcurrent()"),
            new PlantedBug(
                    "a dynamic port changes with every update of the ports",
                    "allocations are stable",
                    "control/Allocator",
                    "if (same && !usedAgain && ",
                    "if (same && usedAgain && "),
            new PlantedBug(
                    "a restarted agent forgets that its tasks have containers",
                    "a node runs its tasks as told, and tells the truth",
                    "agent/ManagedTask",
                    "this.touched = isAtLeast(TaskState.PREPARING);",
                    ""),
            new PlantedBug(
                    "a pending task keeps a reason that no longer holds",
                    "a new leader finds nothing to do",
                    "control/Scheduler",
                    "may change.\n            roomChanged = true;",
                    "may change."),
            new PlantedBug(
                    "a leader at rest takes one step after the other",
                    "time goes on",
                    "control/ControlLoop",
                    "settle(transaction, now) ? earliestWake() : now",
                    "settle(transaction, now) ? now : now"));

    String room() {
        return source.substring(0, source.indexOf('/'));
    }

    /** Returns where the class is, below the folder of sources or classes of its room. */
    String path() {
        return "io/skep/" + source;
    }

    /**
     * Returns the source file with the mistake in it.
     *
     * @param home the folder with all rooms
     * @throws IllegalStateException when the file has changed, and the bug has to be planted anew
     */
    String planted(Path home) throws IOException {
        Path file = home.resolve(room().equals("gossip") ? "runtime" : "cluster")
                .resolve(room())
                .resolve("src/main/java")
                .resolve(path() + ".java");
        String text = Files.readString(file);
        int at = text.indexOf(right);
        if (at < 0 || text.indexOf(right, at + 1) >= 0) {
            throw new IllegalStateException("the bug \"" + name + "\" needs another place, as " + file
                    + (at < 0 ? " has not" : " has twice") + ": " + right);
        }
        return text.substring(0, at) + wrong + text.substring(at + right.length());
    }
}
