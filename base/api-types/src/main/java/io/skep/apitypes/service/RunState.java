package io.skep.apitypes.service;

import io.skep.common.json.JsonView;

/** Whether a service is meant to run. */
public enum RunState {
    /** It gets tasks. */
    RUNNING,
    /** It gets no tasks, and keeps its stopped containers, ports and routes. */
    STOPPED,
    /** It keeps only its spec and its data. */
    DOWN,
    /** A value of a newer release. */
    UNKNOWN;

    /** Returns the state of a service from {@code GET /services}. */
    public static RunState of(JsonView service) {
        if (service.flag("Down")) {
            return DOWN;
        }
        return service.flag("Stopped") ? STOPPED : RUNNING;
    }
}
