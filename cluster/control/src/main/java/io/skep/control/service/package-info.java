/**
 * Services and their tasks: how many there are, where they run, and when they start.
 *
 * <p>Start with the packages {@code orchestrator} and {@code scheduler}.
 */
@NullMarked
package io.skep.control.service;

import org.jspecify.annotations.NullMarked;
