/**
 * The places in which a node has data, behind one interface. Start with {@link io.skep.task.data.storage.DataStorage}.
 */
@NullMarked
package io.skep.task.data.storage;

import org.jspecify.annotations.NullMarked;
