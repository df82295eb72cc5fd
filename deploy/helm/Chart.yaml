apiVersion: v2
name: orrery
description: Distributed job scheduler
version: 1.4.0
