/**
 * What a node has to back up. {@link NodeData} starts from all its containers and volumes, and gives each to an app.
 * {@link AppSurvey} then subtracts from one app's data what is not data, and what its owner has excluded. The rest is
 * either in its {@link AppContents}, or reported as missing.
 */
@NullMarked
package io.skep.operations.inventory;

import org.jspecify.annotations.NullMarked;
