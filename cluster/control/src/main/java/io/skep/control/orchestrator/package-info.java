/** Reconciliation of services with their tasks: scaling, rolling updates, restarts and task history. */
@NullMarked
package io.skep.control.orchestrator;

import org.jspecify.annotations.NullMarked;
